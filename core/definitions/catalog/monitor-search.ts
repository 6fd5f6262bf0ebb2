import { Predicate } from "effect"
import { readExplorerLink } from "../../base/explorer-link.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"
import type { MonitorEntry } from "./monitor-table.ts"

const folded = (text: string): string => text.normalize("NFKC").toLowerCase()

/** All texts in a JSON value, without its keys. */
export const stringsOf = (value: unknown): ReadonlyArray<string> => {
  if (typeof value === "string") return [value]
  if (!Predicate.isObjectOrArray(value)) return []
  return Object.values(value).flatMap(stringsOf)
}

/**
 * The texts of a selector that may be watched addresses. A source that takes any text for an address must point them
 * out with `watchedIn`.
 */
export const textsWatchedBy = (plugin: SourcePlugin, selector: MonitorDefinition["selector"]): ReadonlyArray<string> =>
  stringsOf(plugin.watchedIn?.(selector) ?? (plugin.address.parse("no address") === null ? selector : []))

/** The texts of a selector that a search looks at. The names in its ABI count only if it does not choose among them. */
const selected = ({ abi, ...selector }: MonitorDefinition["selector"]): ReadonlyArray<string> => {
  const items = Array.isArray(abi) && !("event" in selector || "function" in selector) ? abi : []
  return stringsOf([selector, items.map((item) => (Predicate.isObject(item) ? item["name"] : item))])
}

const texts = new WeakMap<MonitorDefinition, string>()

const textOf = ({ stored: { definition } }: MonitorEntry): string =>
  texts.getOrInsertComputed(definition, () => {
    const { id, title = "", labels = {}, selector } = definition
    const pairs = Object.entries(labels).map(([name, value]) => `${name}=${value}`)
    return folded([id, title, ...pairs, ...selected(selector)].join("\n"))
  })

/** The monitors that have every word of a text in their id, title, labels or selector, in any case. */
export const withText = (monitors: ReadonlyArray<MonitorEntry>, text: string): ReadonlyArray<MonitorEntry> => {
  const words = folded(text).match(/\S+/g)
  if (words === null) return monitors
  const distinct = [...new Set(words.map((word) => readExplorerLink(word)?.id ?? word))]
  return monitors.filter((monitor) => {
    const own = textOf(monitor)
    return distinct.every((word) => own.includes(word))
  })
}
