import { Clock, Effect, Result } from "effect"
import { counted } from "../../base/format.ts"
import { isGone } from "../../storage/holder.ts"
import { forgetAwaitedKeys, releaseExpired, releaseHeldBy, holders } from "../store/claim.ts"
import type { StoreFailed } from "../store/error.ts"
import { RUNTIME } from "../store/name.ts"
import type { Store } from "../store/store.ts"
import { readUnreadable, tryAgain } from "../store/unreadable.ts"
import type { Registry } from "../subscribers/registry.ts"

/** Releases deliveries whose lease has expired or whose holder has exited, and counts a crash for each. */
export const releaseAbandoned = Effect.fnUntraced(function* (store: Store): Effect.fn.Return<boolean, StoreFailed> {
  const now = yield* Clock.currentTimeMillis
  const gone = (yield* store.read("read holders", holders)).filter(isGone)
  const given = yield* store.write("release deliveries", async (session) => {
    const expired = await releaseExpired(session, now)
    return gone.length === 0 ? expired : expired + (await releaseHeldBy(session, gone, now))
  })
  if (given > 0)
    yield* Effect.logInfo(
      `retrying ${counted(given, "delivery", "deliveries")} that a crash or an expired lease interrupted`,
    )
  return given > 0
})

/** Requeues the deliveries that await a key although their action no longer has `oneAtATime`. */
export const releaseUnkeyed = (store: Store, registry: Registry): Effect.Effect<boolean, StoreFailed> =>
  store.write("release deliveries", async (session) => {
    let released = 0
    for (const name of [...registry.actions.keys()].toSorted()) {
      if (registry.actions.get(name)!.oneAtATime === undefined) released += await forgetAwaitedKeys(session, name)
    }
    return released > 0
  })

/** How many deliveries with an unreadable payload one query reads. */
const PAGE = 200

/** Requeues the deliveries that another release, older or newer, parked and whose payload this one reads. */
export const tryUnreadableAgain = Effect.fnUntraced(function* (
  store: Store,
  registry: Registry,
): Effect.fn.Return<boolean, StoreFailed> {
  let any = false
  for (const action of registry.actions.keys()) {
    let after = 0
    while (true) {
      const rows = yield* store.read("read unreadable payloads", (session) =>
        readUnreadable(session, store.name === RUNTIME, action, after, PAGE),
      )
      const readable = rows.filter(({ type, payload, reader }) => {
        const subscribed = registry.subscribed(action, type)
        if (subscribed === undefined || subscribed.subscription.version === reader) return false
        return Result.isSuccess(subscribed.read(payload))
      })
      if (readable.length > 0) {
        const now = yield* Clock.currentTimeMillis
        const pks = readable.map(({ pk }) => pk)
        any = true
        yield* store.write("try unreadable payloads again", (session) => tryAgain(session, pks, now))
      }
      if (rows.length < PAGE) break
      after = rows.at(-1)!.pk
      yield* Effect.yieldNow
    }
  }
  return any
})
