/* Keeps the newest looks at the queues of a network's Safes. It asks in the background, so no block waits for the service. */
import { Cause, Clock, Context, Effect, FiberMap, type Scope } from "effect"
import type { Egress, Secrets } from "../../../../../core/plugin/index.ts"
import type { Config } from "../../config.ts"
import { makeReader } from "../../inspection/reader.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { makeSafeClient } from "./client.ts"
import { type Look, lookAt } from "./look.ts"
import type { Quota } from "./quota.ts"

/** A Safe that waits longer than this for its turn gets a warning. */
const OVERDUE_MS = 3_600_000
/** The looks at a Safe are forgotten when no monitor has asked for them for this long. */
const UNUSED_MS = 24 * 3_600_000

const RAISE_QUOTA = "set safe_service.api_key to a key that nothing else uses, or watch fewer queues"

/** What is known of a Safe's queue. */
export interface KnownQueue {
  /** The last two looks that succeeded, newest first. There are none until the service has answered. */
  readonly looks: ReadonlyArray<Look>
  /** Why the newest look may be out of date; null if it is not. */
  readonly problem: string | null
}

/** Returns at once what is known of a Safe's queue, and has it read again at the Safe's next turn. */
export type SafeService = (safe: string) => Effect.Effect<KnownQueue>

/** The service of a running network. Whatever else reads samples knows of no proposals. */
export const SafeService = Context.Reference<SafeService>("blockwatcher/evm-rpc/SafeService", {
  defaultValue: () => () => Effect.succeed({ looks: [], problem: null }),
})

interface Entry {
  looks: ReadonlyArray<Look>
  /** Why the last attempt failed. */
  failure: string | null
  /** The quota in which it has had a turn, and since when it waits for the next one. */
  quota: Quota | null
  waitsSince: number
  usedAt: number
}

const delayOf = ({ quota, waitsSince }: Entry, now: number): string | null => {
  if (quota?.isSpent(now)) return `the quota of Safe's service is used up; ${RAISE_QUOTA}`
  return now - waitsSince > OVERDUE_MS ? `it waits over an hour for its turn at Safe's service; ${RAISE_QUOTA}` : null
}

export const makeSafeService = Effect.fnUntraced(function* (
  nodes: Nodes,
  config: Config,
): Effect.fn.Return<SafeService, never, Egress | Secrets | Scope.Scope> {
  const egressAndSecrets = yield* Effect.context<Egress | Secrets>()
  const fibers = yield* FiberMap.make<string, void, never>()
  const entries = new Map<string, Entry>()

  const read = Effect.fnUntraced(function* (safe: string, entry: Entry) {
    // The client is made anew each time, so that a missing or replaced key is picked up.
    const client = yield* Effect.provideContext(makeSafeClient(config), egressAndSecrets)
    const isFirst = entry.quota === null
    entry.quota = client.quota
    entry.waitsSince = yield* Clock.currentTimeMillis
    yield* client.quota.awaitTurn(isFirst)
    const tools = { client, reader: makeReader(nodes), chainId: config.chain_id }
    entry.looks = [yield* lookAt(tools, safe, entry.looks[0]), ...entry.looks.slice(0, 1)]
    entry.failure = null
  })

  const refresh = (safe: string, entry: Entry) =>
    read(safe, entry).pipe(
      Effect.catch(({ reason }) => Effect.sync(() => void (entry.failure = reason))),
      Effect.catchDefect((defect) => {
        entry.failure = "reading it failed unexpectedly; see the log"
        return Effect.logError(`reading the queue of the Safe ${safe} failed`, Cause.die(defect))
      }),
    )

  return Effect.fnUntraced(function* (safe: string) {
    const now = yield* Clock.currentTimeMillis
    const entry = entries.get(safe) ?? { looks: [], failure: null, quota: null, waitsSince: now, usedAt: now }
    entries.set(safe, Object.assign(entry, { usedAt: now }))
    for (const [other, { usedAt }] of entries) if (now - usedAt > UNUSED_MS) entries.delete(other)
    yield* FiberMap.run(fibers, safe, refresh(safe, entry), { onlyIfMissing: true })
    return { looks: entry.looks, problem: entry.failure ?? delayOf(entry, now) }
  })
})
