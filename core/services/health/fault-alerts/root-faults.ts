/* Reduces the list of faults to their causes, so that one cause gives one message. */
import { Schema } from "effect"
import { type Fault, rowOf } from "../faults/fault.ts"

/** What is remembered of a fault after it has left the list. */
export const FaultRef = Schema.Struct({
  /** Stays the same while the fault lasts, even if its text changes. */
  key: Schema.String,
  /** Tells apart the faults with one key. The alerts that 0.4.0 stored lack it. */
  problem: Schema.optionalKey(Schema.String),
  kind: Schema.String,
  resource: Schema.NullOr(Schema.String),
  /** The network or sink that must work to show whether the fault is over. */
  needs: Schema.NullOr(Schema.String),
})
export type FaultRef = typeof FaultRef.Type

export const idOf = ({ key, problem }: FaultRef): string => (problem === undefined ? key : `${key} ${problem}`)

/** A fault that no other one explains. */
export interface RootFault {
  readonly ref: FaultRef
  /** The faults of one group that begin together share a message. */
  readonly group: string
  readonly fault: Fault
  /** The faults that follow from it, such as the errors of a stopped network's monitors. */
  readonly effects: ReadonlyArray<Fault>
  /** The highest of its own and its effects'. */
  readonly severity: Fault["severity"]
}

export const DATABASE = "database"
const LOG = "log"

export const partName = (kind: "network" | "sink", id: string | null): string => `${kind} ${id}`

/** The database, log, network or sink that does not do its work, if that is what the fault says. */
export const failingPart = (fault: Fault): string | null => {
  const { fails = null } = rowOf(fault)
  if (fails !== "network" && fails !== "sink") return fails
  return fault.node === undefined ? partName(fails, fault.resource) : null
}

const networkOf = ({ kind, resource, network }: Fault): string | null =>
  kind === "network" ? resource : (network ?? null)

/** The parts whose failure would explain a fault. */
const suspectsOf = (fault: Fault, logSinks: ReadonlyArray<string>): ReadonlyArray<string> => {
  const { follows } = rowOf(fault)
  return [
    ...(follows === "database" ? [DATABASE] : []),
    ...(fault.cause === "sink_down" && logSinks.includes(fault.resource!) ? [LOG] : []),
    ...(fault.sink === undefined ? [] : [partName("sink", fault.sink)]),
    ...(follows === "sink" ? [partName("sink", fault.resource)] : []),
    ...(follows === "network" || fault.node !== undefined ? [partName("network", networkOf(fault))] : []),
  ]
}

const keyOf = (fault: Fault, severity: Fault["severity"]): string => {
  const { kind, resource, cause, node, network, instance } = fault
  const part = failingPart(fault)
  if (part === DATABASE) return DATABASE
  if (part !== null) return `${part} ${rowOf(fault).waitsForOperator ? cause : severity}`
  return `${kind} ${resource} ${node ?? cause} ${instance ?? network}`
}

const problemOf = (fault: Fault): string | undefined => {
  const { code, cause, subject } = fault
  return rowOf(fault).isDelay ? "delay" : subject === undefined ? undefined : `${code ?? cause} ${subject}`
}

export const rootOf = (fault: Fault, effects: ReadonlyArray<Fault>): RootFault => {
  const { kind, resource, cause } = fault
  const severity = effects.some((effect) => effect.severity === "critical") ? "critical" : fault.severity
  const key = keyOf(fault, severity)
  const network = networkOf(fault)
  const needs = kind === "sink" ? partName(kind, resource) : network === null ? null : partName("network", network)
  // A past gap must not share the message of a monitor that is blind.
  const gap = cause === "monitor_error" && severity === "warning" ? " gap" : ""
  const group = failingPart(fault) === null ? `${kind} ${cause} ${needs}${gap}` : key
  const problem = problemOf(fault)
  return { ref: { key, ...(problem && { problem }), kind, resource, needs }, group, fault, effects, severity }
}

/** Whether `cause` can account for another fault. A receiver that is merely slow does not explain its dead letters. */
const explains = (cause: Fault, fault: Fault): boolean =>
  !rowOf(cause).isDelay && (cause.severity === "critical" || rowOf(fault).follows !== "sink")

/**
 * Groups faults under those that cause them, and returns each cause with its effects.
 * @param logSinks the sinks that write to the log
 */
export const rootFaults = (faults: ReadonlyArray<Fault>, logSinks: ReadonlyArray<string>): ReadonlyArray<RootFault> => {
  // A network that waits for a sink does not fail by itself.
  const byPart = Map.groupBy(faults, (fault) => (fault.sink === undefined ? failingPart(fault) : null))
  const causeOf = (fault: Fault): Fault => {
    const own = byPart.get(failingPart(fault) ?? "") ?? []
    const suspects = suspectsOf(fault, logSinks).flatMap((part) => byPart.get(part) ?? [])
    const cause = [...suspects, ...own].find((one) => explains(one, fault)) ?? own[0]
    return cause === undefined || cause === fault ? fault : causeOf(cause)
  }
  return Array.from(Map.groupBy(faults, causeOf), ([fault, all]) =>
    rootOf(
      fault,
      all.filter((one) => one !== fault),
    ),
  )
}
