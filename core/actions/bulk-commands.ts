import { Clock, Effect, PubSub } from "effect"
import type { CANCELLABLE, RETRYABLE } from "./decisions.ts"
import { isResolvable } from "./decisions.ts"
import { deliveryKey } from "./keys.ts"
import type { ListError, InternalQueries, Part } from "./queries.ts"
import { shownId } from "./runner/job.ts"
import { reopenRefusals } from "./store/calls.ts"
import { cancelMany, startManyAgain } from "./store/decide.ts"
import type { Store } from "./store/store.ts"
import { type DeliveryRow, type DeliveryState, readDeliveries } from "./store/views.ts"
import type { DeliveryChange, ManyOutcome, ManyRequest } from "./views.ts"

const LIMIT = { usual: 500, most: 10_000 }

/** Deliveries per transaction, which keeps it to a few ms. */
const STEP = 200

/** Operations on many deliveries, oldest first. */
export interface BulkCommands {
  /** Retries deliveries in these states, except those of unknown outcome. */
  readonly retryAll: (request: ManyRequest<(typeof RETRYABLE)[number]>) => Effect.Effect<ManyOutcome, ListError>
  /** Cancels deliveries in these states. */
  readonly cancelAll: (request: ManyRequest<(typeof CANCELLABLE)[number]>) => Effect.Effect<ManyOutcome, ListError>
}

interface Change {
  readonly operation: string
  readonly to: DeliveryState
  /** Whether to skip a delivery. */
  readonly leaves: (row: DeliveryRow) => boolean
  readonly write: typeof startManyAgain
}

const RETRY: Change = { operation: "retry deliveries", to: "waiting", leaves: isResolvable, write: startManyAgain }
const CANCEL: Change = { operation: "cancel deliveries", to: "cancelled", leaves: () => false, write: cancelMany }

export const makeBulkCommands = (
  parts: InternalQueries["parts"],
  written: Store,
  changes: PubSub.PubSub<DeliveryChange>,
  wake: Effect.Effect<void>,
): BulkCommands => {
  /** Changes the eligible deliveries of a page and returns their number. */
  const step = Effect.fnUntraced(function* (
    { store, filter }: Part,
    rows: ReadonlyArray<DeliveryRow>,
    { operation, to, leaves, write }: Change,
  ) {
    const pks = rows.filter((row) => !leaves(row)).map(({ pk }) => pk)
    if (pks.length === 0) return 0
    if (to === "waiting") {
      const keys = rows.map((row) => deliveryKey(store.name, row))
      yield* written.write("reopen refused calls", (session) => reopenRefusals(session, keys))
    }
    const now = yield* Clock.currentTimeMillis
    const changed = yield* store.write(operation, (session) => write(session, pks, filter.states ?? [], now))
    for (const { pk, action, event, code } of rows) {
      if (!changed.has(pk)) continue
      const id = shownId(store.name, pk)
      const kept = to === "cancelled" ? code : null
      yield* PubSub.publish(changes, { id, store: store.name, action, event, state: to, code: kept })
    }
    yield* wake
    return changed.size
  })

  const changeAll = (name: string, change: Change) =>
    Effect.fn(name)(function* <State extends DeliveryState>({
      limit = LIMIT.usual,
      ...request
    }: ManyRequest<State>): Effect.fn.Return<ManyOutcome, ListError> {
      const most = Math.min(Math.max(limit, 1), LIMIT.most)
      let changed = 0
      let scanned = 0
      for (const part of yield* parts(request)) {
        let { afterPk } = part
        while (true) {
          const size = Math.min(STEP, most - changed)
          // Read one extra row to see whether there is a next page.
          const rows = yield* part.store.read("list deliveries", (session) =>
            readDeliveries(session, part.filter, afterPk, size + 1),
          )
          if (size === 0 && rows.length > 0) {
            return { changed, skipped: scanned - changed, next: shownId(part.store.name, afterPk) }
          }
          const page = rows.slice(0, size)
          changed += yield* step(part, page, change)
          scanned += page.length
          if (rows.length <= size) break
          afterPk = page.at(-1)!.pk
        }
      }
      return { changed, skipped: scanned - changed, next: null }
    })

  return { retryAll: changeAll("Actions.retryAll", RETRY), cancelAll: changeAll("Actions.cancelAll", CANCEL) }
}
