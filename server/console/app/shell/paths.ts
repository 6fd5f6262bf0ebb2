import { FEED_LEDGER } from "../../../../core/model/set-aside.ts"
import { type Parameters, withParameters } from "./location.ts"

const view = (path: string) => (parameters?: Parameters) => withParameters(path, parameters)

const item =
  (list: string, page = "") =>
  (id: string, parameters?: Parameters) =>
    withParameters(`${list}/${encodeURIComponent(id)}${page}`, parameters)

/** Every view of the console. Messages in chats link to `match` and `newSilence`, so those must not change. */
export const paths = {
  overview: view("/"),
  /** Takes `search`, `network`, `monitor`, `severity`, `acknowledged`, and `range` or `since` and `until`. */
  matches: view("/matches"),
  match: item("/matches"),
  transaction: (network: string, hash: string) => item(`/transactions/${encodeURIComponent(network)}`)(hash),
  /** Takes `text`, `network` and `problems`. */
  monitors: view("/monitors"),
  /** Takes `transaction`, to ask why the monitor did not fire for it. */
  monitor: item("/monitors"),
  editMonitor: item("/monitors", "/edit"),
  duplicateMonitor: item("/monitors", "/duplicate"),
  /** Takes `network`, `address`, `sink` and `watch`. */
  newMonitor: view("/new-monitor"),
  /** Takes `search`, `network` and `watch`, or `map` with the watch whose control is drawn. */
  contracts: view("/contracts"),
  networks: view("/networks"),
  network: item("/networks"),
  editNetwork: item("/networks", "/edit"),
  /** Takes `module`. */
  newNetwork: view("/new-network"),
  sinks: view("/sinks"),
  sink: item("/sinks"),
  editSink: item("/sinks", "/edit"),
  /** Takes `module`. */
  newSink: view("/new-sink"),
  /** Takes `action` and `state`. */
  actions: view("/actions"),
  delivery: item("/actions"),
  routes: view("/routes"),
  editRoute: item("/routes", "/edit"),
  /** Takes `sink`. */
  newRoute: view("/new-route"),
  silences: view("/silences"),
  editSilence: item("/silences", "/edit"),
  /** Takes `monitor`, `network`, `watch`, `address` and `key`. */
  newSilence: view("/new-silence"),
  lists: view("/lists"),
  list: item("/lists"),
  newList: view("/new-list"),
  /** Takes `network`, `sink`, `monitor` and `group`. */
  deadLetters: view("/dead-letters"),
  /** Takes `actor` and `resource`. */
  auditLog: view("/audit-log"),
}

/** The page of a sink, or of an action, which is written `actions/NAME`. The feed has only its dead letters to show. */
export const pageOfRecipient = (recipient: string): string => {
  if (recipient === FEED_LEDGER) return paths.deadLetters({ sink: recipient })
  const slash = recipient.indexOf("/")
  return slash === -1 ? paths.sink(recipient) : paths.actions({ action: recipient.slice(slash + 1) })
}
