/* Applies routes and silences to faults. */
import { Struct } from "effect"
import type { Catalog } from "../../../definitions/catalog/catalog.ts"
import type { Rule } from "../../../definitions/catalog/routing.ts"
import { MatchIndex } from "../../../model/match-index.ts"
import { levelsOf, type MonitorDefinition } from "../../../model/resource.ts"
import { type SilenceMatch, sinksOfRoutes } from "../../../model/routing.ts"
import type { Fault } from "../faults/fault.ts"
import { failingPart, partName, type RootFault } from "./root-faults.ts"

const isSilence = (rule: Rule): boolean => "until" in rule

const faultRoutes = (catalog: Catalog) =>
  Array.from(catalog.routes.all.values(), ({ definition }) => definition).filter(({ faults }) => faults === true)

/** The sinks that get any fault. */
export const faultDestinations = (catalog: Catalog): ReadonlyArray<string> =>
  sinksOfRoutes(faultRoutes(catalog)).filter(catalog.isDestination)

const monitorsOf = (catalog: Catalog, { kind, resource }: Fault): ReadonlyArray<MonitorDefinition> => {
  if (resource === null) return []
  if (kind === "network") return catalog.monitorsOf(resource).map(({ stored }) => stored.definition)
  const entry = kind === "monitor" ? catalog.monitors.get(resource) : undefined
  return entry === undefined ? [] : [entry.stored.definition]
}

/**
 * Whether a route or silence selects a fault that concerns no monitor. A silence of some monitors must not hold a fault
 * of the database, although a route of some monitors sends it.
 */
const selectsWithoutMonitor = (rule: Rule, fault: Fault): boolean => {
  const { severity, networks, monitors, watches, addresses, labels = {} }: SilenceMatch = rule.match
  if (severity?.includes(fault.severity) === false) return false
  if (!isSilence(rule)) return true
  const isOf = (kind: Fault["kind"], ids: ReadonlyArray<string> | undefined) =>
    ids?.some((id) => fault.kind === kind && fault.resource === id) ?? true
  return (
    isOf("network", networks) &&
    isOf("watch", watches) &&
    (monitors ?? addresses) === undefined &&
    Object.keys(labels).length === 0
  )
}

/** Returns the function that gives the destinations of a fault, by the rules at a time in ms. */
export const recipientsAt = (catalog: Catalog, now: number) => {
  const silences = catalog.silencesInForce(now).map(({ definition }) => definition)

  const sinksOf = (selecting: ReadonlyArray<Rule>): ReadonlyArray<string> => {
    const isSilenced = (sink: string) => selecting.filter(isSilence).some(({ sinks }) => sinks?.includes(sink) ?? true)
    return selecting
      .flatMap((rule) => (isSilence(rule) ? [] : (rule.sinks ?? [])))
      .filter((sink) => catalog.isDestination(sink) && !isSilenced(sink))
  }
  const selectorFor = (severity: Fault["severity"]) => {
    const rules: ReadonlyArray<Rule> = [
      ...faultRoutes(catalog).flatMap((route) => {
        if (route.faultSeverity === undefined) return [route]
        return route.faultSeverity.includes(severity)
          ? [{ ...route, match: Struct.omit(route.match, ["severity"]) }]
          : []
      }),
      ...silences.filter(({ faults }) => faults === true),
    ]
    return { rules, index: new MatchIndex(rules, sinksOf, catalog.servedBy) }
  }
  const selectors = { critical: selectorFor("critical"), warning: selectorFor("warning") }

  const ofFault = (fault: Fault, severity: RootFault["severity"]): ReadonlyArray<string> => {
    const { rules, index } = selectors[severity]
    // A fault that is only a warning does not reach those who get only a monitor's escalations.
    const monitors = monitorsOf(catalog, fault).flatMap((one) =>
      fault.severity === "critical" ? levelsOf(one) : [one],
    )
    return monitors.length > 0
      ? monitors.flatMap((monitor) => index.of(monitor))
      : sinksOf(rules.filter((rule) => selectsWithoutMonitor(rule, fault)))
  }

  return ({ fault, effects, severity }: RootFault): ReadonlyArray<string> => {
    // Whoever waits for the matches of a network is told of the sink that holds it up.
    const all = [
      ...new Set(
        [fault, ...effects.filter((effect) => failingPart(effect) !== null)].flatMap((one) => ofFault(one, severity)),
      ),
    ]
    const others = all.filter((sink) => failingPart(fault) !== partName("sink", sink))
    return others.length > 0 ? others : all
  }
}
