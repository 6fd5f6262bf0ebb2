import { Effect } from "effect"
import { normalValue } from "../model/lists.ts"
import type { Match } from "../model/sink-event.ts"
import type { StorageError } from "../storage/error.ts"
import type { DeliveryRow, Storage } from "../storage/storage.ts"

/**
 * The firing match of the alert that is open again because its resolving match is retracted. There is none if the firing match was
 * retracted too, or if the alert has resolved again since.
 */
export const reopenedBy = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  { network, monitor, payload }: DeliveryRow,
): Effect.fn.Return<Match | undefined, StorageError> {
  const { alert } = JSON.parse(payload) as Match
  if (alert?.status !== "resolved") return undefined
  const series = (yield* storage.alertSeries(network)).filter((one) => one.monitor === monitor)
  // An alert shows an address with its checksum, which the stored key does not have.
  const keys = [...new Set([alert.key, normalValue(alert.key)])]
  const states = yield* storage.keyStates(
    network,
    series.flatMap(({ id }) => keys.map((key) => ({ series: id, key }))),
  )
  const firing = states.find((state) => state.firing?.alert.id === alert.id)?.firing
  return firing ? { id: alert.id, monitor, network, event: firing.event, alert: firing.alert } : undefined
})
