import { type About, type CauseRow, type FaultCode, knownRow, remedyOf } from "../../../model/causes.ts"
import type { Trouble } from "../../../plugin/trouble.ts"

export type FaultKind = "server" | "network" | "sink" | "monitor" | "route" | "silence" | "action" | "watch"

/** Something that needs an operator. */
export interface Fault {
  readonly kind: FaultKind
  /** The id of the resource or the address of the server. Null for this server, or for a count of further faults. */
  readonly resource: string | null
  /** A stable name for programs, such as `node_down` or `sink_paused`. */
  readonly cause: string
  /** Set if its cause is of several kinds, such as `samples_skipped` for a `monitor_error`. */
  readonly code?: string
  /** `critical` if events go unseen or matches undelivered now. */
  readonly severity: "critical" | "warning"
  /** What is wrong. It may quote nodes and receivers. */
  readonly text: string
  readonly remedy: string
  /** In ms since 1970, if it is known. */
  readonly since: number | null
  /** The network of a monitor, of a watch's addresses, or of a sink's orphaned matches. */
  readonly network?: string
  /** The watch that derives a monitor. Such a monitor changes only with its watch. */
  readonly watch?: string
  /** The sink that holds up a network. */
  readonly sink?: string
  /** The one node of a network that it concerns, while others do the work. */
  readonly node?: string
  /** Tells apart the faults that one resource has with one cause, such as its groups of dead letters. */
  readonly instance?: string
  /** Tells apart the problems of one monitor or server that have one code. It stays the same while the text changes. */
  readonly subject?: string
  /** The text and the remedy without mutations and commands, for a reader who has buttons. Only what differs is set. */
  readonly withoutCommands?: { readonly text?: string; readonly remedy: string }
}

/**
 * The severity and remedy for a cause that only a newer server knows. Like most causes, it stops a network or a sink,
 * and not a server.
 */
const unknownRow = (kind: string): CauseRow => ({
  remedy: "Read the server's log.",
  ...(kind === "network" || kind === "sink"
    ? { severity: "critical", action: "EDIT", fails: kind }
    : { severity: "warning", action: null }),
})

export const rowOf = ({ kind, cause, code }: Pick<Fault, "kind" | "cause" | "code">): CauseRow =>
  knownRow(code) ?? knownRow(cause) ?? unknownRow(kind)

/** The parts of a fault that its reporter gives. The rest comes from the row of its cause. */
export type Details = About &
  Pick<Fault, "kind" | "text"> &
  Partial<Pick<Fault, "since" | "sink" | "node" | "severity" | "subject">>

/** Builds the fault for a code that may be unknown here, because a plugin or another server gives it. */
export const reportedFault = (code: string, details: Details): Fault => {
  const { blocks: _, count: _count, sinks: _sinks, since = null, ...shown } = details
  const row = rowOf({ kind: details.kind, cause: code })
  return {
    cause: row.cause ?? code,
    ...(row.cause !== undefined && { code }),
    severity: row.severity,
    remedy: remedyOf(row, details),
    ...(row.withoutCommands !== undefined && { withoutCommands: { remedy: row.withoutCommands } }),
    since,
    ...shown,
  }
}

export const faultOf: (code: FaultCode, details: Details) => Fault = reportedFault

/** Words the code of a cause as what the node, sink or server does. An unknown code is shown with spaces. */
export const textOfCause = (cause: string): string => knownRow(cause)?.text ?? cause.replaceAll("_", " ")

export const withDetail = (text: string, detail: string | null | undefined): string =>
  detail == null ? text : `${text}: ${detail}`

export const troubleFault = (
  { cause, detail, since }: Pick<Trouble, "cause" | "detail"> & Pick<Fault, "since">,
  details: Omit<Details, "text"> & Partial<Details>,
): Fault => reportedFault(cause, { text: withDetail(textOfCause(cause), detail), since, ...details })
