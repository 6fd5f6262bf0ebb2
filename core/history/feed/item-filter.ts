/*
 * Decides which items of the feed a request shows: by network, monitor, kind and severity.
 *
 * The same filter judges *trims*, which record that retention has deleted old items. A trim keeps only a monitor, a kind and
 * a position, so it passes if any severity that its monitor has had would pass.
 */
import { isCriticalIn } from "../../model/sink-event.ts"
import type { FeedState, StoredFeedItem } from "../../storage/feed-item.ts"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import type { MatchFilter } from "./item.ts"
import type { TokenScope } from "./position.ts"

type ItemOrTrim = StoredFeedItem | FeedState["trims"][number]

type Severities = NonNullable<MatchFilter["severity"]>

/** A request's filter, in storage's terms. */
export interface ItemFilter extends TokenScope {
  readonly monitor?: string
  /** Only the items of these monitors. */
  readonly monitors?: ReadonlySet<string>
  readonly kinds: ReadonlyArray<"match" | "retracted">
  /** Whether a trim is also a gap in a network for which the reader has no position yet. */
  readonly strict?: boolean
  /** Whether an item has a severity that the request asks for. Left out if it asks for all. */
  readonly selects?: (network: string, item: ItemOrTrim) => boolean
}

const isCritical = (item: StoredFeedItem): boolean =>
  item.kind === "match" ? isCriticalIn(item.payload) : item.isCritical === true

/** An item of an unknown monitor passes every severity, because another server may just have created that monitor. */
const mayHaveSeverity = (
  { revisions }: MonitorTable,
  wanted: Severities,
  network: string,
  item: ItemOrTrim,
): boolean => {
  const isStoredItem = "pk" in item
  if (isStoredItem) {
    const severity = revisions.severityOf(network, { ...item, isCritical: isCritical(item) })
    return severity === null || wanted.includes(severity)
  }
  const possible = revisions.severitiesOf(network, item.monitor)
  return possible.length === 0 || possible.some((severity) => wanted.includes(severity))
}

/** Makes the `ItemFilter` of a request. */
export const itemFilter = (
  { network, database, confinement, monitor, severity }: MatchFilter & TokenScope,
  kinds: ItemFilter["kinds"],
  monitors: MonitorTable,
): ItemFilter => ({
  kinds,
  network,
  database,
  confinement,
  ...(monitor !== undefined && { monitor }),
  ...(severity !== undefined && {
    selects: (itemNetwork, item) => mayHaveSeverity(monitors, severity, itemNetwork, item),
  }),
})

/** The monitors to which a filter is limited, or undefined if it shows the items of all. */
export const monitorsOf = ({ monitor, monitors, confinement }: ItemFilter): ReadonlyArray<string> | undefined =>
  monitor === undefined ? (monitors ?? confinement?.monitors)?.values().toArray() : [monitor]

/** Whether the filter shows an item of a network, or would have shown those of a trim. */
export const wouldShow = (filter: ItemFilter, network: string, item: ItemOrTrim): boolean =>
  (filter.network === undefined || filter.network === network) &&
  (filter.monitor === undefined || filter.monitor === item.monitor) &&
  (filter.confinement?.monitors.has(item.monitor) ?? true) &&
  (filter.monitors?.has(item.monitor) ?? true) &&
  filter.kinds.includes(item.kind) &&
  (filter.selects?.(network, item) ?? true)
