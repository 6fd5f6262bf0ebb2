import type { AlertOperations } from "../operations/alerts.ts"
import { type Database, run } from "../queries.ts"
import { endedSeries, removeKeys, startSeries, unfinishedSeries } from "./series.ts"
import { alertSql } from "./sql.ts"
import { newestStates, statesByStatus } from "./states.ts"

export const alertOperations = ({ read, write }: Database): AlertOperations => ({
  alertSeries: (network) => read("alertSeries", () => unfinishedSeries(network)),
  endedSeries: (network) => read("endedSeries", () => endedSeries(network)),
  startSeries: (owner, series) => write("startSeries", owner, () => startSeries(owner.network, series)),
  removeKeys: (owner, series, keys, to) =>
    write("removeKeys", owner, () => removeKeys(owner.network, series, keys, to)),
  setListVersion: (owner, series, version) =>
    write("setListVersion", owner, function* () {
      yield* run(alertSql.setListVersion, owner.network, series, version)
    }),
  keyStates: (network, keys) => read("keyStates", () => newestStates(network, keys)),
  waitingKeys: (network, series, limit) => read("waitingKeys", () => statesByStatus("waiting", network, series, limit)),
  activeKeys: (...input) => read("activeKeys", () => statesByStatus("active", ...input)),
  firingKeys: (network, series, limit) => read("firingKeys", () => statesByStatus("firing", network, series, limit)),
  unsentKeys: (network, series, limit) => read("unsentKeys", () => statesByStatus("unsent", network, series, limit)),
})
