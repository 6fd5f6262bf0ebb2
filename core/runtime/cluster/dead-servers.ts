/*
 * A server on another host counts as dead only if two things hold: its database session is gone, and its address refuses
 * connections or is answered by a new process. A frozen or cut-off server fails at least one test, and keeps its leases.
 * If the verdict is wrong all the same, that server has stopped sending: see `Presence`.
 */
import { Effect, FiberMap, Metric } from "effect"
import { describeHolder, isGone } from "../../storage/holder.ts"
import { serverOf } from "./leases.ts"
import { Parts } from "./local-server.ts"
import { revocations } from "./metrics.ts"

const RETRY = "500 millis"

/** After this many tries to end the leases of a server that its address no longer leads to, a warning is logged. */
const WARN_AFTER = 40

/** Returns a check that ends the leases of dead servers. Every server runs it. */
export const makeDeadServerCheck = Effect.gen(function* () {
  const { self, remotes, leases } = yield* Parts
  const checks = yield* FiberMap.make<string>()
  const holders = () => new Set([...leases.rows().values()].flatMap(({ holder }) => holder ?? []))

  const hasLeftItsAddress = (holder: string): boolean => {
    const address = serverOf(holder)
    if (address === self.address) return holder !== self.holder
    const remote = remotes.all.get(address ?? "")
    return remote !== undefined && (remote.member === null ? remote.refuses : remote.member.holder !== holder)
  }

  const onRevoked = Effect.fnUntraced(function* (holder: string, count: number) {
    if (count === 0) return
    self.announce()
    yield* Metric.update(revocations, count)
    yield* Effect.logWarning(`${describeHolder(holder)} is dead; its networks are taken over before their leases end`)
  })

  /**
   * Ends the leases of a process on this host that has exited. They are ended in the database, because the leader may
   * be on another host.
   */
  const revokeExited = (holder: string) => Effect.flatMap(leases.revoke(holder), (count) => onRevoked(holder, count))

  const revokeAbsent = Effect.fnUntraced(function* (holder: string) {
    for (let tries = 1; holders().has(holder) && hasLeftItsAddress(holder); tries++) {
      yield* onRevoked(holder, yield* leases.revokeIfAbsent(holder, () => hasLeftItsAddress(holder)))
      if (tries === WARN_AFTER) {
        yield* Effect.logWarning(
          `${describeHolder(holder)} runs networks, but its address ${serverOf(holder)} does not lead to it; check its BLOCKWATCHER_CLUSTER_ADDRESS`,
        )
      }
      yield* Effect.sleep(RETRY)
    }
  })

  const start = <E>(key: string, check: Effect.Effect<void, E>) =>
    check.pipe(
      Effect.catchCause((cause) => Effect.logWarning("could not end the leases of a dead server; trying again", cause)),
      Effect.withTracerEnabled(false),
      FiberMap.run(checks, key, { onlyIfMissing: true }),
    )

  return Effect.gen(function* () {
    for (const holder of holders()) {
      if (isGone(holder)) yield* start(`exited ${holder}`, revokeExited(holder))
      else if (hasLeftItsAddress(holder)) yield* start(`absent ${holder}`, revokeAbsent(holder))
    }
  })
})
