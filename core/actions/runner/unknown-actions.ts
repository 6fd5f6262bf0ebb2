import { Clock, Duration, Effect } from "effect"
import type { StoreFailed } from "../store/error.ts"
import { type DuePosition, failUnknown, readOverdue } from "../store/known-actions.ts"
import type { Store } from "../store/store.ts"
import { endRetiredWork } from "../subscribers/ended-names.ts"
import type { ChangeListener, ProcessParts } from "../subscribers/parts.ts"

/** How many overdue deliveries one query reads. */
const PAGE = 500

/** After how long without a failure the next one is logged again, in ms. A dropped action's deliveries fail all day. */
const QUIET_MS = 86_400_000

const START: DuePosition = { due: -1, pk: 0 }

/**
 * Fails the deliveries that have been due for `unknownTimeoutMs` while no process had their action. Each run continues where
 * the last one stopped, so that a long backlog of known actions costs one page per run.
 */
export const makeFailUnknown = (
  store: Store,
  parts: ProcessParts & ChangeListener,
): Effect.Effect<void, StoreFailed> => {
  const { registry, changed, subscriptionsIn, unknownTimeoutMs: timeoutMs } = parts
  let after = START
  /** When deliveries of each action and type have last failed. */
  const failedAt = new Map<string, number>()
  const step: Effect.Effect<void, StoreFailed> = Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    const before = Math.floor(now - timeoutMs)
    const page = yield* store.read("read overdue deliveries", (session) => readOverdue(session, after, before, PAGE))
    after = page[PAGE - 1] ?? START
    const unknown = page.filter(({ action, type, kind, knownUntil }) => {
      const subscribed = registry.subscribed(action, type)
      return knownUntil <= now && (subscribed === undefined || (subscribed.onlyRetractions && kind !== "retracted"))
    })
    if (unknown.length > 0) {
      const names = new Set(unknown.map(({ action }) => action))
      for (const action of (yield* subscriptionsIn(store)).retired.intersection(names))
        yield* endRetiredWork(store, action, parts)
    }
    for (const [what, deliveries] of Map.groupBy(unknown, ({ action, type }) => `action ${action} on ${type}`)) {
      const reason = `no running process has declared ${what} for ${Duration.format(Duration.millis(timeoutMs))}; deploy the action and retry the delivery, or cancel it`
      const pks = deliveries.map(({ pk }) => pk)
      const failed = yield* store.write("fail deliveries", (session) =>
        failUnknown(session, pks, { reason, before, now }),
      )
      if (failed.size === 0) continue
      if (now - (failedAt.get(what) ?? -Infinity) >= QUIET_MS)
        yield* Effect.logWarning(`deliveries failed (${failed.size}): unknown_action: ${reason}`)
      failedAt.set(what, now)
      for (const claimed of deliveries) {
        if (failed.has(claimed.pk)) yield* changed({ store, claimed }, "failed", "unknown_action")
      }
    }
    if (unknown.length > 0 && after !== START) yield* Effect.andThen(Effect.yieldNow, step)
  })
  return step
}
