import { counted, formatCount, formatDuration, formatLag, formatTime } from "../../../core/base/format.ts"
import { type Cell, oneLine, table } from "../client/table.ts"
import { colour, severityColour } from "../colours.ts"
import { PROGRAM } from "../hints.ts"
import { type Alert, type Fault, type Network, type Sink, type Status } from "./read.ts"

/** The most rows of a table. Resources with a fault come first, and `--json` has all. */
const ROWS = 12

const SEVERITIES = ["CRITICAL", "WARNING", "INFO"]

const rank = ({ silences, message }: Alert) =>
  silences.length > 0 ? SEVERITIES.length : SEVERITIES.indexOf(message.severity)

const limited = (heading: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<Cell>>, total = rows.length) => {
  const shown = rows.slice(0, ROWS)
  const lines = table(
    heading.map((text): Cell => [text, colour.faint]),
    shown,
  ).split("\n")
  const rest = total > shown.length ? [`and ${formatCount(total - shown.length)} more`] : []
  return [...lines, ...rest].map((line) => line.trimEnd()).join("\n")
}

const remedyLine = (remedy: string): string => `${" ".repeat(10)}→ ${oneLine(remedy)}`

const startsAfter = ({ from }: Status["silences"][number], now: number): boolean =>
  from !== null && Date.parse(from) > now

/**
 * Returns the last lines of the screen, which say that nothing needs attention, or what is amiss although it leaves the
 * exit code at 0. False if there are none.
 */
const verdictOf = (status: Status, now: number): string | false => {
  const { faults, unacknowledged, unconfirmedError, enabledMonitors } = status
  const silences = status.silences.filter((silence) => !startsAfter(silence, now))
  const doubts = [
    unconfirmedError !== null &&
      `The matches that wait for confirmations could not be read: ${oneLine(unconfirmedError)}`,
    unacknowledged === null && "Unacknowledged matches could not be read.",
    unacknowledged !== null &&
      unacknowledged.groups.length > 0 &&
      "Critical matches wait for somebody to acknowledge them in the console.",
    silences.length > 0 && `Messages are held back by ${counted(silences.length, "silence")}.`,
    enabledMonitors === 0 && "Nothing is watched: no monitor is enabled.",
  ].filter((doubt) => doubt !== false)
  if (doubts.length > 0) return severityColour("WARNING")(doubts.join("\n"))
  return faults.length + status.alertCount === 0 && colour.good("Nothing needs attention.")
}

/** The whole output of `blockwatcher status` at a time in ms. */
export const screenOf = (status: Status, now: number): string => {
  const age = (time: string) => formatDuration(Math.max(1_000, now - Date.parse(time)), 1)
  const ago = (time: string | null | undefined) => (time == null ? "never" : `${age(time)} ago`)
  const faultOf = (kind: string, id: string) => status.faults.find((one) => one.kind === kind && one.resource === id)
  const faultyFirst = <R extends { readonly id: string }>(kind: string, resources: ReadonlyArray<R>) =>
    resources.toSorted((a, b) => Number(!faultOf(kind, a.id)) - Number(!faultOf(kind, b.id)))

  /**
   * The state of a network or sink, or "failing" if it has a critical fault: "running" would reassure while the node or
   * receiver fails.
   */
  const stateOf = (kind: string, { id, state }: Network | Sink): Cell => {
    const fault = faultOf(kind, id)
    const name = state.toLowerCase()
    if (fault === undefined) return [name, state === "RUNNING" ? colour.good : colour.faint]
    const isHidden = fault.severity === "CRITICAL" && state !== "PAUSED" && state !== "FAILED"
    return [isHidden ? "failing" : name, severityColour(fault.severity)]
  }

  const networkRow = (network: Network): ReadonlyArray<Cell> => [
    network.id,
    stateOf("NETWORK", network),
    network.checkpoint?.cursor.primary ?? "-",
    formatLag(network.lag, network.lagSeconds) ?? (network.state === "RUNNING" ? "unknown" : "-"),
    ago(network.checkpoint?.updatedAt),
    formatCount(network.monitorCount),
    [network.waitingFor ?? (faultOf("NETWORK", network.id) ? null : network.error) ?? "", colour.faint],
  ]

  const sinkRow = (sink: Sink): ReadonlyArray<Cell> => [
    sink.id,
    stateOf("SINK", sink),
    sink.module,
    formatCount(sink.backlog) + (sink.oldestWaitingAt === null ? "" : ` (oldest ${age(sink.oldestWaitingAt)})`),
    ago(sink.lastDeliveredAt),
  ]

  const alertRow = ({ monitor, alert, message, silences }: Alert): ReadonlyArray<Cell> => [
    monitor,
    silences.length > 0
      ? ["silenced", colour.faint]
      : [message.severity.toLowerCase(), severityColour(message.severity)],
    age(alert!.since),
    message.text,
  ]

  const faultLine = ({ kind, resource, severity, text, since }: Fault): string => {
    const subject = oneLine([kind.toLowerCase(), resource ?? []].flat().join(" "))
    const label = severityColour(severity)(severity.toLowerCase().padEnd(8))
    // Scripts know the line of a monitor without a duration.
    const duration = since === null || kind === "MONITOR" ? "" : colour.faint(` (for ${age(since)})`)
    return `${label}  ${colour.heading(subject)}${duration}: ${oneLine(text)}`
  }

  const faultLines = Array.from(
    Map.groupBy(status.faults, ({ severity, kind, remedy }) => `${severity} ${kind} ${remedy}`).values(),
    (alike) => [...alike.map(faultLine), remedyLine(alike[0]!.remedy)].join("\n"),
  )

  const { networks, sinks, silences, alerts, faults, unread } = status
  const unconfirmed = status.unconfirmed ?? []
  const unseen = status.unacknowledged?.groups ?? []
  const isEmpty = unread === null && networks.length === 0
  const parts = [
    unread !== null && `Networks, sinks and alerts could not be read: ${oneLine(unread)}`,
    isEmpty && `There is no network yet. \`${PROGRAM} init\` writes seeds for one.`,
    networks.length > 0 &&
      limited(
        ["NETWORK", "STATE", "BLOCK", "LAG", "ADVANCED", "MONITORS", ""],
        faultyFirst("NETWORK", networks).map(networkRow),
      ),
    sinks.length > 0 &&
      limited(["SINK", "STATE", "MODULE", "BACKLOG", "DELIVERED"], faultyFirst("SINK", sinks).map(sinkRow)),
    unconfirmed.length > 0 &&
      limited(
        ["UNCONFIRMED AT", "NETWORK", "MATCHES", "FOR", "THE FIRST WAITS FOR"],
        unconfirmed.map((one) => [one.sink, one.network, formatCount(one.count), age(one.since), one.waitingFor]),
      ),
    silences.length > 0 &&
      limited(
        ["SILENCE", "UNTIL", "COMMENT"],
        silences.map((one) => [
          startsAfter(one, now) ? `${one.id} (starts ${formatTime(Date.parse(one.from!))})` : one.id,
          formatTime(Date.parse(one.until)),
          one.comment ?? "",
        ]),
      ),
    alerts.length > 0 &&
      limited(
        ["OPEN ALERT", "SEVERITY", "FOR", "MESSAGE"],
        alerts.toSorted((a, b) => rank(a) - rank(b)).map(alertRow),
        status.alertCount,
      ),
    unseen.length > 0 &&
      limited(
        ["UNACKNOWLEDGED", "MATCHES", "NEWEST", "MESSAGE"],
        unseen.map(({ monitor, count, hasMore, newest }) => [
          monitor,
          [`${count}${hasMore ? "+" : ""} critical`, severityColour("CRITICAL")],
          newest.time === null ? "-" : ago(newest.time),
          newest.message.text,
        ]),
      ),
    faults.length > 0 && [colour.faint(counted(faults.length, "FAULT", "FAULTS")), ...faultLines].join("\n"),
    ...(isEmpty ? [] : status.hints).map(
      ({ text, remedy }) => `${colour.faint("hint".padEnd(8))}  ${text}\n${remedyLine(remedy)}`,
    ),
    unread === null && !isEmpty && verdictOf(status, now),
  ]
  return parts.filter((part) => part !== false).join("\n\n")
}
