/*
 * An event need not hold the address that it is about: a sample has only the values that were read, and an absence has
 * nothing. The revision that made its match knows the address.
 */
import { Effect, Predicate, Record, Result } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { stringsOf, textsWatchedBy, withText } from "../../definitions/catalog/monitor-search.ts"
import { idOf } from "../../definitions/catalog/monitor-table.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { readSelector } from "../../definitions/compile/monitor.ts"
import type { MadeMatch } from "../../definitions/compile/revisions.ts"
import { wordsOf } from "../../flow/message/words.ts"
import type { FindSubject } from "../../history/feed/subjects.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Storage } from "../../storage/storage.ts"

/** A selector without the rows of other members, and without the lists in which a match names its own value. */
const narrowed = (part: unknown, key: unknown, named: ReadonlySet<string>): unknown => {
  if (!Array.isArray(part))
    return Predicate.isObject(part) ? Record.map(part, (one) => narrowed(one, key, named)) : part
  if (part.some((one) => typeof one === "string" && named.has(one.toLowerCase()))) return []
  const isOther = (row: unknown) =>
    key !== undefined && Predicate.hasProperty(row, "key") && `${row.key}`.toLowerCase() !== `${key}`.toLowerCase()
  return part.filter((one) => !isOther(one)).map((one) => narrowed(one, key, named))
}

export const subjectsIn = (catalog: Catalog, plugins: Plugins["Service"], storage: Storage["Service"]): FindSubject =>
  Effect.fnUntraced(function* (id, term) {
    const network = catalog.networks.get(id)?.definition
    const source = network && pluginOfNetwork(plugins, network)
    if (source === undefined) return null
    const { revisions } = catalog.monitors
    const monitors = new Set([
      ...withText(catalog.monitors.of(id), term.text).map(idOf),
      ...(yield* storage.formerMonitorsWith(id, term.text)),
    ])
    const names = oncePerObject(({ selector }: MonitorDefinition) => term.isAmong(stringsOf(selector)))
    const takesSamples = oncePerObject(
      ({ selector }: MonitorDefinition) =>
        Result.getOrUndefined(readSelector(source, selector))?.shape.samples === true,
    )

    const isAbout = (monitor: MonitorDefinition, { event, alert }: Match): boolean => {
      // The lists in a sample's selector are arguments, which all apply. In other selectors they are alternatives.
      const named = takesSamples(monitor) ? [] : stringsOf([event, alert?.key]).map((text) => text.toLowerCase())
      const key = takesSamples(monitor) ? (event["key"] ?? (alert?.key || undefined)) : undefined
      const selector = narrowed(monitor.selector, key, new Set(named)) as MonitorDefinition["selector"]
      const watched = textsWatchedBy(source, selector).filter((text) => source.address.parse(text) !== null)
      if (term.isAmong(watched)) return true
      // A message also names what is only read, such as the token of a balance.
      const { fields = [] } = wordsOf({ monitor, network, source }).event(event)
      return term.isAmong(fields.flatMap(({ value, identifies }) => (identifies ? value : [])))
    }

    const isOf = Effect.fnUntraced(function* (match: MadeMatch, payload: string) {
      if (!monitors.has(match.monitor)) return false
      yield* revisions.load(storage)
      const former = revisions.formerOf(id, match)
      const monitor = former
        ? yield* revisions.definitionOf(storage, former)
        : revisions.current(id, match.monitor)?.definition
      return monitor != null && names(monitor) && isAbout(monitor, JSON.parse(payload))
    })
    return { monitors, isOf }
  })
