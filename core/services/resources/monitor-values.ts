import { Effect, Result } from "effect"
import { type Conflict, NotFound, Refused } from "../../definitions/error.ts"
import { namedNetwork } from "../../definitions/watches/names.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { describeValues, type MemberValues, type ValuesFilter } from "../../history/values/describe.ts"
import type { Engine } from "../../runtime/engine/engine.ts"
import type { StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"

export type MonitorValues = (
  monitor: string,
  filter?: ValuesFilter,
) => Effect.Effect<ReadonlyArray<MemberValues>, Conflict | NotFound | Refused | StorageError>

export const makeMonitorValues = (
  { catalog, plugins }: Engine["Service"],
  storage: Storage["Service"],
): MonitorValues =>
  Effect.fnUntraced(function* (id: string, filter: ValuesFilter = {}) {
    if ((filter.until ?? Infinity) < (filter.since ?? -Infinity)) {
      const problems = [{ path: "until", message: 'is before "since"; swap them' }]
      return yield* new Refused({ resource: "the period", problems })
    }
    const resource = `monitor "${id}"`
    const found = catalog.monitors.get(id)
    if (found === undefined) return yield* new NotFound({ resource })
    if (Result.isFailure(found.active)) {
      const problems = [{ path: "", message: "its values cannot be read until its error is corrected" }]
      return yield* new Refused({ resource, problems })
    }
    const { plotted } = found.active.success.compiled
    if (plotted === undefined) return []
    const monitor = found.stored.definition
    const network = namedNetwork(catalog, monitor.network)
    const source = network && pluginOfNetwork(plugins, network)
    const history = yield* storage.monitorValues(monitor.network, id, plotted.revision)
    return describeValues(history, plotted, { monitor, network, source }, filter)
  })
