import { Clock, Effect } from "effect"
import { allUnread, type Unread } from "../../selectors/reads/request.ts"
import type { AroundRun } from "./runner.ts"

const PAUSE_MS = 60_000

/** For runs that a network waits for: after a function has hung, it fails at once for a while, so that the network keeps up. */
export const pausingAfterHangs = (): AroundRun => {
  const hangs = new WeakMap<object, { readonly at: number; readonly why: Unread }>()
  return Effect.fnUntraced(function* (request, run) {
    const last = hangs.get(request.plugin!)
    if (last !== undefined && (yield* Clock.currentTimeMillis) - last.at < PAUSE_MS)
      return allUnread([request], last.why)
    const state = yield* run
    const why = state.unread.get(request.key)
    if (why?.hasHung === true) hangs.set(request.plugin!, { at: yield* Clock.currentTimeMillis, why })
    return state
  })
}
