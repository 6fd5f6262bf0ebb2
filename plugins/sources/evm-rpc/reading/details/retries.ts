import { Clock, Effect } from "effect"
import { type SourceRefused, UNREAD } from "../../../../../core/plugin/index.ts"
import { waitAfter } from "../../../../shared/json-rpc/index.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { mayChangeWithTime, type Unread } from "../../selectors/reads/request.ts"
import { blockByNumber, headerOrNull, lacks } from "../block-reads.ts"
import type { BlockId } from "../state/block-proof.ts"
import type { Draft } from "./draft.ts"

/** The attempts at a read while a node is busy or late, which take about 13 s of waiting. */
const ATTEMPTS = 7

/**
 * The attempts at a read that nodes refuse, which take 1.4 s of waiting. A refusal is not final at once, because a URL
 * may lead to several machines.
 */
const ATTEMPTS_IF_REFUSED = 4

/** A monitor whose reads fail only for some contracts is waited for at most once in this time. */
const NO_RETRIES_MS = 60_000

/** Runs `attempt`, which sets a field in the drafts and returns those that it could not read. */
export type Retrying = (
  field: "token" | "logs" | "reads",
  drafts: ReadonlyArray<Draft>,
  attempt: (drafts: ReadonlyArray<Draft>) => Effect.Effect<ReadonlyMap<Draft, Unread>, RpcFailure | SourceRefused>,
) => Effect.Effect<void, RpcFailure | SourceRefused>

const explain = ({ number }: BlockId, { isGone, reason, network, isOfFunction }: Unread): string => {
  if (isOfFunction === true) return reason
  const [node, block, urls] =
    network === undefined
      ? ["node", `block ${number}`, "urls"]
      : [`node of network "${network}"`, `the time of block ${number}`, "its urls"]
  return isGone
    ? `no ${node} has the state of ${block} any more (${reason}); add an archive node to ${urls}`
    : `no ${node} answered for ${block} (${reason}); add a node that serves these calls to ${urls}`
}

/** Fetches a block's header. Fails if the nodes are down or have another block of that number. */
export const servedHeader = (nodes: Nodes, { number, hash }: BlockId) =>
  nodes.use(
    Effect.fnUntraced(function* (node) {
      const header = yield* headerOrNull(node, blockByNumber(number), () => false)
      if (header?.hash !== hash) return yield* lacks(node, number)
      return header
    }),
    { from: number },
  )

/**
 * Makes the function that retries the reads of details, and marks the events that stay unread, which become dead
 * letters. Their monitors then get single attempts until their reads work again, so that they keep up with the chain.
 */
export const makeRetrying = (nodes: Nodes): Retrying => {
  const failingSince = {
    token: new Map<string, number>(),
    logs: new Map<string, number>(),
    reads: new Map<string, number>(),
  }
  return Effect.fnUntraced(function* (field, drafts, attempt) {
    const failing = failingSince[field]
    let unread = yield* attempt(drafts)
    for (let attempts = 1; unread.values().some(({ isGone }) => !isGone); attempts++) {
      // An outage or a reorg must not cause a dead letter: the caller reads the block again.
      yield* servedHeader(nodes, drafts.at(-1)!.block)
      const open = [...unread].filter(([{ interest }]) => !failing.has(interest.id))
      const isTemporary = open.some(([, why]) => why.isTemporary)
      if (open.length === 0 || attempts >= (isTemporary ? ATTEMPTS : ATTEMPTS_IF_REFUSED)) break
      if (open.some(([, why]) => mayChangeWithTime(why))) yield* Effect.sleep(waitAfter(attempts))
      unread = yield* attempt(drafts)
    }
    const now = yield* Clock.currentTimeMillis
    const failed = new Set<string>()
    for (const [{ interest, block, fields }, why] of unread) {
      fields[UNREAD] = `${field}: ${explain(block, why)}`
      if (!why.isGone) failed.add(interest.id)
    }
    for (const { interest } of drafts) {
      const since = failing.get(interest.id) ?? now
      if (failed.has(interest.id)) failing.set(interest.id, since)
      else if (now - since > NO_RETRIES_MS) failing.delete(interest.id)
    }
  })
}
