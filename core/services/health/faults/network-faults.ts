import { counted } from "../../../base/format.ts"
import { type Condition, textOf } from "../../../model/condition.ts"
import type { Trouble } from "../../../plugin/trouble.ts"
import type { NetworkConditions } from "../conditions.ts"
import { byResuming, type Fault, withDetail, wordingOf } from "./fault.ts"

/** It is critical unless it says otherwise. */
type Finding = Pick<Fault, "cause" | "text" | "remedy"> & Partial<Fault>

const faultOf = (resource: string, finding: Finding): Fault => ({
  kind: "network",
  resource,
  severity: "critical",
  since: null,
  ...finding,
})

const ofTrouble = (trouble: Trouble): Finding => {
  const { text, remedy } = wordingOf(trouble)
  const { cause, since, labels, detail } = trouble
  const node = labels["node"]
  // Another node does the work, or the network would have an error.
  return node === undefined
    ? { cause, text: withDetail(text, detail), remedy, since }
    : { cause, severity: "warning", text: `node ${node} ${text}`, remedy, since, node }
}

/** Troubles explain an error, and are then no faults of their own. */
const ofCondition = (id: string, condition: Condition, troubles: ReadonlyArray<Trouble>): Finding => {
  const { code, sink } = condition
  const text = textOf(condition)
  if (code === "network_failed") {
    return {
      cause: code,
      text,
      ...byResuming("Network", id, (resume) => `Correct the definition, or remove the cause and ${resume}.`),
    }
  }
  if (sink !== undefined) {
    const remedy =
      code === "reset_refused"
        ? "Repair that sink, or turn off its resets."
        : "Repair that sink. With a DURABLE buffer, it would not hold up the network."
    return { cause: "network_held", text, remedy, sink }
  }
  const [first] = troubles
  if (first === undefined) {
    return {
      cause: "network_error",
      text,
      remedy: "It keeps trying and loses nothing. If the error lasts, remove its cause.",
    }
  }
  const details = troubles.flatMap((one) => (one.detail === null ? [] : ofTrouble(one).text))
  const remedy = [...new Set(troubles.map((one) => wordingOf(one).remedy))].join(" ")
  return { cause: first.cause, text: [text, ...details].join("; "), remedy, since: first.since }
}

/** Why a network does not read, or not in time. A critical one withholds the heartbeat. */
export const readingFaults = (
  { id, state, conditions: [condition] }: NetworkConditions,
  allTroubles: ReadonlyArray<Trouble>,
): ReadonlyArray<Fault> => {
  if (state === "PAUSED") {
    const remedies = byResuming("Network", id, (resume) => `To continue where it stopped, ${resume}.`)
    return [faultOf(id, { cause: "network_paused", text: "it is paused", ...remedies })]
  }
  const troubles = allTroubles.filter(({ labels }) => labels["network"] === id)
  return condition === undefined || condition.code === "network_idle"
    ? troubles.map((trouble) => faultOf(id, ofTrouble(trouble)))
    : [faultOf(id, ofCondition(id, condition, troubles))]
}

/** Leaves out the conditions that a fault of the database may have caused. */
export const despiteDatabase = (
  network: NetworkConditions,
  troubles: ReadonlyArray<Trouble>,
  ofSinks: ReadonlyArray<Fault>,
): NetworkConditions => ({
  ...network,
  conditions: network.conditions.filter(({ code, sink }) => {
    if (sink !== undefined) return ofSinks.some(({ resource }) => resource === sink)
    if (code !== "network_error") return code === "network_failed"
    // A source needs the database to start.
    return network.state === "RUNNING" || troubles.some(({ labels }) => labels["network"] === network.id)
  }),
})

const ofOrphans = ({ id, orphans }: NetworkConditions): ReadonlyArray<Fault> =>
  orphans.map(({ sink, matches, needOfferRetractions }) => ({
    kind: "sink",
    resource: sink,
    network: id,
    cause: "orphaned_matches",
    severity: "critical",
    text: `its receiver may hold ${counted(matches, "match", "matches")} of network ${id} that a reorganisation removed`,
    remedy:
      needOfferRetractions > 0
        ? `Once the receiver works, run \`blockwatcher dead-letters offer-retractions --network ${id} --sink ${sink}\`.`
        : "Repair the sink. The retractions are then sent by themselves.",
    since: null,
  }))

const ofWarning = ({ id, warning: text }: NetworkConditions): ReadonlyArray<Fault> =>
  text === null
    ? []
    : [faultOf(id, { cause: "network_warning", severity: "warning", text, remedy: "Do what the warning says." })]

export const networkFaults = (network: NetworkConditions, troubles: ReadonlyArray<Trouble>): ReadonlyArray<Fault> => [
  ...readingFaults(network, troubles),
  ...ofWarning(network),
  ...ofOrphans(network),
]
