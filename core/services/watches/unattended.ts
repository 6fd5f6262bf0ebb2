/*
 * Reports the addresses that the owner of their network does not attend to. An owner that knows watches stores either
 * monitors or a problem for each address. One of a release before 0.5.0 stores neither, so another server must say it.
 */
import { Clock, Effect } from "effect"
import { EMPTY_SET } from "../../definitions/check/definitions.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { OVERDUE_MS } from "./committer.ts"
import { withProblem } from "./problems.ts"
import type { WatchTarget } from "./targets.ts"

/**
 * How much longer than `OVERDUE_MS` another server waits before it reports an address, so that the network's owner can
 * report the wait itself.
 */
const MARGIN_MS = 60_000

const TEXT =
  "the server that runs its network has neither inspected it nor said why. If that server is of an older release, stop it"

/** Returns the check that a server runs while it does not own the network of these addresses. */
export const makeUnattendedCheck = Effect.fnUntraced(function* (targets: () => ReadonlyArray<WatchTarget>) {
  const engine = yield* Engine
  const derivationOf = ({ key }: WatchTarget) => engine.catalog.watches.derivations.get(key)
  const isUnattended = (target: WatchTarget) => {
    const { inspectedAt = null, problems = [] } = derivationOf(target) ?? {}
    return inspectedAt === null && problems.length === 0
  }
  /** When this server first saw each unattended address, by its key. */
  let firstSeen = new Map<string, number>()

  const overdueAt = (now: number) =>
    targets().filter(
      (target) => isUnattended(target) && now >= (firstSeen.get(target.key) ?? now) + OVERDUE_MS + MARGIN_MS,
    )

  /**
   * Stores the problem `address_waiting` for each overdue address. It reads the addresses again, because the owner may
   * have stored something meanwhile.
   */
  const report = Effect.fnUntraced(function* (now: number) {
    const derivations = overdueAt(now).map((target) =>
      withProblem(target, derivationOf(target), {
        code: "address_waiting",
        text: TEXT,
        since: firstSeen.get(target.key)!,
      }),
    )
    yield* engine.put({ ...EMPTY_SET, derivations }, [])
  })

  return Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    const unattended = targets().filter(isUnattended)
    firstSeen = new Map(unattended.map(({ key }) => [key, firstSeen.get(key) ?? now]))
    if (overdueAt(now).length > 0) yield* engine.asServer(report(now))
  })
})
