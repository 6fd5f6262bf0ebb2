import { Clock, Duration, Effect } from "effect"
import type { StoreFailed } from "../store/error.ts"
import { type DuePosition, failUnknown, readOverdue } from "../store/known-actions.ts"
import type { Store } from "../store/store.ts"
import type { Running } from "./running.ts"

/** How many overdue deliveries one query reads. */
const PAGE = 500

const START: DuePosition = { due: -1, pk: 0 }

/**
 * Fails the deliveries that have been due for `timeoutMs` while no process had their action. Each run continues where
 * the last one stopped, so that a long backlog of known actions costs one page per run.
 */
export const makeFailUnknown = (
  store: Store,
  { registry, changed }: Pick<Running, "registry" | "changed">,
  timeoutMs: number,
): Effect.Effect<void, StoreFailed> => {
  let after = START
  const step: Effect.Effect<void, StoreFailed> = Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    const before = Math.floor(now - timeoutMs)
    const page = yield* store.read("read overdue deliveries", (session) => readOverdue(session, after, before, PAGE))
    after = page[PAGE - 1] ?? START
    const unknown = page.filter(({ action, type, kind, knownUntil }) => {
      const subscribed = registry.subscribed(action, type)
      return knownUntil <= now && (subscribed === undefined || (subscribed.onlyRetractions && kind !== "retracted"))
    })
    for (const [what, deliveries] of Map.groupBy(unknown, ({ action, type }) => `action ${action} on ${type}`)) {
      const reason = `no process has had ${what} for ${Duration.format(Duration.millis(timeoutMs))}; add it and retry, or cancel`
      const pks = deliveries.map(({ pk }) => pk)
      const failed = yield* store.write("fail deliveries", (session) =>
        failUnknown(session, pks, { reason, before, now }),
      )
      if (failed.size > 0) yield* Effect.logError(`deliveries failed (${failed.size}): unknown_action: ${reason}`)
      for (const claimed of deliveries) {
        if (failed.has(claimed.pk)) yield* changed({ store, claimed }, "failed", "unknown_action")
      }
    }
    if (unknown.length > 0 && after !== START) yield* Effect.andThen(Effect.yieldNow, step)
  })
  return step
}
