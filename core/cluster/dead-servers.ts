/*
 * A server on another host counts as dead only if two things hold: its database session is gone, and its address refuses
 * connections or is answered by a new process. A frozen or cut-off server fails at least one test, and keeps its leases.
 * If the verdict is wrong all the same, that server has stopped sending: see `Presence`.
 */
import { Effect, FiberMap, Metric } from "effect"
import { describeHolder } from "../storage/holder.ts"
import { serverOf } from "./holder.ts"
import { revocations } from "./metrics.ts"
import { Parts } from "./parts.ts"

const RETRY = "500 millis"

/** After this many tries, a session that outlives its address is reported. */
const WARN_AFTER = 40

/** Returns a check that ends the leases of dead servers. Every server runs it. */
export const makeDeadServerCheck = Effect.gen(function* () {
  const { self, peers, leases } = yield* Parts
  const checks = yield* FiberMap.make<string>()
  const holders = () => new Set([...leases.rows().values()].flatMap(({ holder }) => holder ?? []))

  const hasLeftItsAddress = (holder: string): boolean => {
    const address = serverOf(holder)
    if (address === self.address) return holder !== self.holder
    const peer = peers.all.get(address ?? "")
    return peer !== undefined && (peer.member === null ? peer.refuses : peer.member.holder !== holder)
  }

  const check = Effect.fnUntraced(
    function* (holder: string) {
      const name = `server ${serverOf(holder)} (${describeHolder(holder)})`
      for (let tries = 1; holders().has(holder) && hasLeftItsAddress(holder); tries++) {
        const revoked = yield* leases.revoke(holder, () => hasLeftItsAddress(holder))
        if (revoked > 0) {
          self.announce()
          yield* Metric.update(revocations, revoked)
          yield* Effect.logWarning(`${name} is dead; its networks are taken over before their leases end`)
        } else if (tries === WARN_AFTER) {
          yield* Effect.logWarning(
            `${name} runs networks, but its address does not lead to it; check its BLOCKWATCHER_CLUSTER_ADDRESS`,
          )
        }
        yield* Effect.sleep(RETRY)
      }
    },
    Effect.catchCause((cause) => Effect.logWarning("could not check whether a server is dead; trying again", cause)),
    Effect.withTracerEnabled(false),
  )

  return Effect.gen(function* () {
    for (const holder of holders()) {
      if (hasLeftItsAddress(holder)) yield* FiberMap.run(checks, holder, check(holder), { onlyIfMissing: true })
    }
  })
})
