import type { AlertOperations } from "../operations/alerts.ts"
import type { Read, Write } from "../operations/effects.ts"
import type { Owner } from "../operations/networks.ts"
import { endedSeries, removeKeys, startSeries, unfinishedSeries } from "./series.ts"
import { type Queries, query } from "./sql.ts"
import { newestStates, statesByStatus } from "./states.ts"

/** Builds the operations from a database's ways to read and write. They take a function, because they may retry. */
export const alertOperations = (
  read: <A>(operation: string, queries: () => Queries<A>) => Read<A>,
  write: <A>(operation: string, owner: Owner, queries: () => Queries<A>) => Write<A>,
): AlertOperations => ({
  alertSeries: (network) => read("alertSeries", () => unfinishedSeries(network)),
  endedSeries: (network) => read("endedSeries", () => endedSeries(network)),
  startSeries: (owner, series) => write("startSeries", owner, () => startSeries(owner.network, series)),
  removeKeys: (owner, series, keys, to) =>
    write("removeKeys", owner, () => removeKeys(owner.network, series, keys, to)),
  setListVersion: (owner, series, version) =>
    write("setListVersion", owner, () => query("setListVersion", owner.network, series, version)),
  keyStates: (network, keys) => read("keyStates", () => newestStates(network, keys)),
  waitingKeys: (network, series, limit) => read("waitingKeys", () => statesByStatus("waiting", network, series, limit)),
  activeKeys: (...input) => read("activeKeys", () => statesByStatus("active", ...input)),
  firingKeys: (network, series, limit) => read("firingKeys", () => statesByStatus("firing", network, series, limit)),
  unsentKeys: (network, series, limit) => read("unsentKeys", () => statesByStatus("unsent", network, series, limit)),
})
