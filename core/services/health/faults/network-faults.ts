import { counted } from "../../../base/format.ts"
import { knownRow } from "../../../model/causes.ts"
import { type Condition, textOf } from "../../../model/condition.ts"
import type { Trouble } from "../../../plugin/trouble.ts"
import { countRecent, UNSAMPLED } from "../../../model/network-gap.ts"
import type { JournalGap } from "../../../storage/operations/journal-gaps.ts"
import type { NetworkConditions } from "../conditions.ts"
import { type Fault, faultOf, textOfCause, troubleFault, withDetail } from "./fault.ts"

const ofTrouble = (resource: string, trouble: Trouble): Fault => {
  const node = trouble.labels["node"]
  if (node === undefined) return troubleFault(trouble, { kind: "network", resource })
  // Another node does the work, or the network would have an error.
  const text = withDetail(`node ${node} ${textOfCause(trouble.cause)}`, trouble.detail)
  return troubleFault(trouble, { kind: "network", resource, severity: "warning", text, node })
}

/**
 * Turns a condition of a network into a fault. Troubles that explain its error become part of that fault, and are no
 * faults of their own.
 */
const ofCondition = (resource: string, condition: Condition, troubles: ReadonlyArray<Trouble>): Fault => {
  const { code, sink } = condition
  const details = { kind: "network", resource, text: textOf(condition) } as const
  if (code === "network_failed" || code === "network_repeats") return faultOf(code, details)
  if (sink !== undefined) return faultOf(code === "reset_refused" ? code : "network_held", { ...details, sink })
  const [first] = troubles
  if (first === undefined) return faultOf("network_error", details)
  const addsToError = ({ detail }: Trouble) => detail !== null && !details.text.includes(detail)
  const texts = troubles.filter(addsToError).map((one) => ofTrouble(resource, one).text)
  return {
    ...troubleFault(first, { ...details, text: [details.text, ...texts].join("; ") }),
    remedy: [...new Set(troubles.map((one) => ofTrouble(resource, one).remedy))].join(" "),
  }
}

const leavesReadingIntact = ({ cause }: Trouble): boolean => knownRow(cause)?.leavesReadingIntact === true

const ofReading = (
  { id, state, conditions }: NetworkConditions,
  allTroubles: ReadonlyArray<Trouble>,
): ReadonlyArray<Fault> => {
  if (conditions[0]?.code === "network_repeats") return [ofCondition(id, conditions[0], [])]
  if (state === "PAUSED") return [faultOf("network_paused", { kind: "network", resource: id, text: "it is paused" })]
  const troubles = allTroubles.filter((trouble) => trouble.labels["network"] === id && !leavesReadingIntact(trouble))
  if (conditions[0]?.code === "network_failed") return [ofCondition(id, conditions[0], troubles)]
  // One for each sink. A refused reset comes last, and says more than the wait.
  const held = new Map(
    conditions.flatMap((one) => (one.sink === undefined ? [] : [[one.sink, ofCondition(id, one, [])]])),
  )
  const error = conditions.find(({ code, sink }) => sink === undefined && code !== "network_idle")
  if (error !== undefined) return [ofCondition(id, error, troubles), ...held.values()]
  // A network that waits for a sink is late for that reason.
  const others = troubles.filter(({ labels }) => held.size === 0 || "node" in labels)
  return [...held.values(), ...others.map((trouble) => ofTrouble(id, trouble))]
}

/** With so many recent gaps, a network does not keep up even at the head. deploy/alerts.yml has the same number. */
const RECURRING_GAPS = 3

const ofSkipping = ({ id: resource, gaps = [] }: NetworkConditions): ReadonlyArray<Fault> =>
  countRecent(gaps) < RECURRING_GAPS
    ? []
    : [faultOf("network_skipping", { kind: "network", resource, text: "it keeps skipping blocks to stay at the head" })]

/** Why a network does not read, not in time, or not everything. A critical one withholds the heartbeat. */
export const readingFaults = (network: NetworkConditions, troubles: ReadonlyArray<Trouble>): ReadonlyArray<Fault> => [
  ...ofReading(network, troubles),
  ...ofSkipping(network),
]

/** Leaves out the conditions that a fault of the database may have caused. */
export const despiteDatabase = (
  network: NetworkConditions,
  troubles: ReadonlyArray<Trouble>,
  ofSinks: ReadonlyArray<Fault>,
): NetworkConditions => ({
  ...network,
  conditions: network.conditions.filter(({ code, sink }) => {
    if (sink !== undefined) return ofSinks.some(({ resource }) => resource === sink)
    if (code !== "network_error") return code === "network_failed" || code === "network_repeats"
    // A source needs the database to start.
    return network.state === "RUNNING" || troubles.some(({ labels }) => labels["network"] === network.id)
  }),
})

const ofOrphans = ({ id, orphans }: NetworkConditions): ReadonlyArray<Fault> =>
  orphans.map(({ sink, matches, needOfferRetractions }) =>
    faultOf(needOfferRetractions > 0 ? "retractions_given_up" : "orphaned_matches", {
      kind: "sink",
      resource: sink,
      network: id,
      text: `its receiver may hold ${counted(matches, "match", "matches")} of network ${id} that a reorg removed`,
    }),
  )

const ofWarning = ({ id, warning: text }: NetworkConditions): ReadonlyArray<Fault> =>
  text === null ? [] : [faultOf("network_warning", { kind: "network", resource: id, text })]

const ofGaps = ({ id: resource, gaps = [] }: NetworkConditions): ReadonlyArray<Fault> =>
  gaps.flatMap(({ id, text, since, from, to }) =>
    id === null
      ? []
      : faultOf(id === UNSAMPLED ? "gap_unsampled" : "gap", {
          kind: "network",
          resource,
          instance: id,
          text,
          since,
          blocks: { from, to },
        }),
  )

export const journalGapFault = ({ network: resource, primary, since }: JournalGap): Fault => {
  const text = `a reorg went deeper than its journal_depth, and only the stored matches after block ${primary} were retracted. Receivers may hold orphaned matches, and lack those of the new chain`
  return faultOf("journal_gap", { kind: "network", resource, instance: `${since}`, text, since })
}

export const networkFaults = (network: NetworkConditions, troubles: ReadonlyArray<Trouble>): ReadonlyArray<Fault> => [
  ...readingFaults(network, troubles),
  ...troubles.flatMap((trouble) =>
    trouble.labels["network"] === network.id && leavesReadingIntact(trouble) ? [ofTrouble(network.id, trouble)] : [],
  ),
  ...ofWarning(network),
  ...ofGaps(network),
  ...ofOrphans(network),
]
