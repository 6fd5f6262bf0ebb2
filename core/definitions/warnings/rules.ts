import { defang } from "../../base/defang.ts"
import { firstFew } from "../../base/text.ts"
import { MatchIndex } from "../../model/match-index.ts"
import { levelsOf, type MonitorDefinition, severityOf } from "../../model/resource.ts"
import type { SilenceMatch } from "../../model/routing.ts"
import type { Catalog } from "../catalog/catalog.ts"
import type { Rule } from "../catalog/routing.ts"

const MAX_NAMES = 5

export const quoted = (ids: ReadonlyArray<string>): string => firstFew(ids, MAX_NAMES, (id) => `"${id}"`)

/** Names monitors in a sentence: `monitor "a"`, or `the monitors "a", "b"`. */
export const namedMonitors = (ids: ReadonlyArray<string>): string =>
  `${ids.length === 1 ? "monitor" : "the monitors"} ${quoted(ids)}`

const unknown = (key: string, kind: string, ids: ReadonlyArray<string>): ReadonlyArray<string> =>
  ids.length === 0 ? [] : [`match.${key}: there is no ${kind} ${quoted(ids)}`]

const keysOf = (rule: Rule): ReadonlyArray<string> => ("until" in rule ? (rule.match.keys ?? []) : [])

/** Quotes keys for a warning. They are defanged, because they may come from a chain. */
const quotedKeys = (keys: Iterable<string>): string => quoted(Array.from(keys, (key) => defang(key, 130)))

/** The addresses that any monitor serves, in lower case. */
const servedAddresses = (catalog: Catalog): ReadonlySet<string> =>
  new Set(
    catalog.monitors
      .values()
      .flatMap(({ stored }) => catalog.servedBy(stored.definition).addresses.flat())
      .map((address) => address.toLowerCase()),
  )

/** For each of these routes or silences, why it may not do what was meant. It takes at most two passes over the monitors. */
export const ruleWarnings = (catalog: Catalog, rules: ReadonlyArray<Rule>): ReadonlyArray<ReadonlyArray<string>> => {
  if (rules.length === 0) return []
  const selecting = new Set<Rule>()
  /** The keys that no selected monitor can have. */
  const unusable = new Map(rules.filter((rule) => keysOf(rule).length > 0).map((rule) => [rule, keysOf(rule)]))
  const index = new MatchIndex(
    rules,
    (found) => {
      for (const rule of found) selecting.add(rule)
      return found.filter((rule) => unusable.has(rule))
    },
    catalog.servedBy,
  )
  for (const { stored } of catalog.monitors.values()) {
    if (selecting.size === rules.length && unusable.size === 0) break
    for (const rule of levelsOf(stored.definition).flatMap((level) => index.of(level))) {
      const gate = catalog.gateOf(stored.definition.id)
      if (gate === null) continue
      const left = unusable.get(rule)?.filter((key) => gate.parseKey(key) === null) ?? []
      if (left.length === 0) unusable.delete(rule)
      else unusable.set(rule, left)
    }
  }
  let known: ReadonlySet<string> | undefined
  const served = () => (known ??= servedAddresses(catalog))
  return rules.map((rule) => {
    const { monitors = [], networks = [], watches = [], addresses = [], labels }: SilenceMatch = rule.match
    const named = [...monitors, ...networks, ...watches, ...addresses]
    const isForFaults = rule.faults === true && named.length === 0 && labels === undefined
    const unwatched = selecting.has(rule) ? addresses.filter((address) => !served().has(address.toLowerCase())) : []
    const reachesNobody = rule.faults === true && !("until" in rule) && !rule.sinks.some(catalog.isDestination)
    const silenced = "until" in rule ? (rule.sinks ?? []) : []
    return [
      ...unknown(
        "monitors",
        "monitor",
        monitors.filter((id) => !catalog.monitors.has(id)),
      ),
      ...unknown(
        "networks",
        "network",
        networks.filter((id) => !catalog.networks.has(id)),
      ),
      ...unknown(
        "watches",
        "watch",
        watches.filter((id) => !catalog.watches.all.has(id)),
      ),
      ...(unwatched.length === 0 ? [] : [`match.addresses: there is no monitor of ${quotedKeys(unwatched)}`]),
      ...(selecting.has(rule) || isForFaults ? [] : ["it selects no monitor"]),
      ...(selecting.has(rule) && unusable.has(rule)
        ? [`match.keys: no selected monitor has a gate whose "by" can be ${quotedKeys(unusable.get(rule)!)}`]
        : []),
      ...(reachesNobody
        ? [
            "faults: they go only to destinations, such as slack, and none of its sinks is one; add a sink for a chat, a pager or email",
          ]
        : []),
      ...silenced.flatMap((id) =>
        catalog.isDestination(id) ? [] : [`sink "${id}" is no longer a destination, so it is not silenced`],
      ),
    ]
  })
}

export const isUnrouted = (catalog: Catalog, monitor: MonitorDefinition): boolean =>
  monitor.sinks === undefined && catalog.effectiveSinks(monitor).length === 0

export const unroutedWarning = (catalog: Catalog, monitor: MonitorDefinition): ReadonlyArray<string> => {
  if (!isUnrouted(catalog, monitor)) return []
  const advice = catalog.watches.isDerived(monitor.id)
    ? "add a route that selects it"
    : "give it sinks or a route, or write sinks: [] if that is meant"
  return [`it reaches no sink, so its matches are only in the feed; ${advice}`]
}

/** Says until when which of a monitor's sinks and keys are silenced. */
export const silenceWarnings = (catalog: Catalog, monitor: MonitorDefinition, now: number): ReadonlyArray<string> => {
  if (catalog.silences.all.size === 0) return []
  const levels = levelsOf(monitor)
  const held = levels.flatMap((level) =>
    catalog.sinksAt(level).map((sink) => ({ sink, silence: catalog.silenceOf(level, sink, now) })),
  )
  const selecting = new Map(levels.flatMap((level) => catalog.silences.of(level).map((one) => [one.id, one] as const)))
  const ofKeys = [...selecting.values()].flatMap(({ id, start, end, keys }) => {
    if (now < start || end <= now) return []
    const own = keys?.written.filter((key) => catalog.gateOf(monitor.id)?.parseKey(key) != null) ?? []
    if (own.length === 0) return []
    const subject = own.length === 1 ? `key ${quotedKeys(own)} is` : `keys ${quotedKeys(own)} are`
    return [`its ${subject} silenced until ${new Date(end).toISOString()} by silence "${id}"`]
  })
  const ofSinks = [...Map.groupBy(held, ({ silence }) => silence?.id).values()].flatMap((ofSilence) => {
    const { silence } = ofSilence[0]!
    if (silence === undefined) return []
    const covered = levels.filter((level) => catalog.silences.of(level).some(({ id }) => id === silence.id))
    const only = covered.length === levels.length ? "" : `, while its alerts are of severity ${severityOf(covered[0])}`
    const sinks = quoted([...new Set(ofSilence.map(({ sink }) => sink))])
    return [
      `it is silenced for ${sinks} until ${new Date(silence.end).toISOString()} by silence "${silence.id}"${only}`,
    ]
  })
  return [...ofSinks, ...ofKeys.slice(0, MAX_NAMES)]
}
