/*
 * Lays out the output of `blockwatcher status`. An operator must see at a glance whether anything needs attention, even
 * on a server with hundreds of resources, so the worst comes first and long lists are cut.
 *
 * The screen has tables of networks, sinks, unconfirmed matches, Streams and silences. Then come open alerts, unacknowledged
 * matches, faults with their remedies, hints and a verdict. Empty parts are left out. The verdict is "Nothing needs
 * attention." only if there is no fault, no open alert and no other doubt, such as an active silence.
 *
 * For example, with 15 sinks of which the last has a critical fault, that sink is listed first, as "failing" instead of
 * "running". The table ends after 12 rows with "and 3 more; see --json".
 */
import { counted, formatCount, formatDuration, formatLag, formatTime } from "../../../../core/base/for-server.ts"
import { colour, severityColour } from "../../terminal/colours.ts"
import { PROGRAM } from "../../terminal/hints.ts"
import { type Cell, oneLine, table } from "../../terminal/table.ts"
import { wrap } from "../../terminal/width.ts"
import { type Alert, type Fault, type Network, type Sink, type Status, type Unseen } from "./read.ts"

/** The most rows of a table, and the most alerts. Resources with a fault come first, and `--json` has all. */
const ROWS = 12

const SEVERITIES = ["CRITICAL", "WARNING", "INFO"]

/** The columns of the word before an alert, a fault or a hint, with the gap after it. */
const LABEL_WIDTH = 10

const restOf = (count: number): ReadonlyArray<string> =>
  count > 0 ? [`and ${formatCount(count)} more; see --json`] : []

const waiting = ({ count, hasMore }: Unseen) => `${count}${hasMore ? "+" : ""} unacknowledged`

/** Says how the alert of a match has ended, or nothing if it is open or the match has none. */
const endOf = ({ alert, firing, resolution }: Unseen["newest"]): ReadonlyArray<string> => {
  if (alert === null || firing) return []
  if (resolution === null) return ["ended"]
  return [resolution.message.lapsed ? "ended without a sign of recovery" : "resolved"]
}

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
  if (doubts.length > 0) return doubts.map(colour.warning).join("\n")
  return faults.length + status.alertCount === 0 && colour.good("Nothing needs attention.")
}

/** The whole output of `blockwatcher status` at a time in ms, in lines of at most `width` columns. */
export const screenOf = (status: Status, now: number, width = Infinity): string => {
  const limited = (heading: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<Cell>>) => {
    const faint = heading.map((text): Cell => [text, colour.faint])
    const lines = table(faint, rows.slice(0, ROWS), width).split("\n")
    return [...lines, ...restOf(rows.length - ROWS)].map((line) => line.trimEnd()).join("\n")
  }
  const prose = (text: string | false) => text && text.replaceAll(/.+/g, (line) => wrap(line, width))
  const entry = (label: string, text: string, style: (text: string) => string = String) =>
    wrap(`${style(label.toLowerCase().padEnd(LABEL_WIDTH - 2))}  ${text}`, width, LABEL_WIDTH)
  const remedyLine = (remedy: string) => entry("", `→ ${oneLine(remedy)}`)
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

  const unseen = status.unacknowledged?.groups ?? []
  const unseenOf = ({ id }: Alert) => unseen.find(({ newest }) => (newest.alert?.id ?? newest.id) === id)

  /** An alert's newest unacknowledged match is critical, and knows more than the match with which it fired. */
  const messageOf = (alert: Alert) => unseenOf(alert)?.newest.message ?? alert.message
  const rank = (alert: Alert) =>
    alert.silences.length > 0 ? SEVERITIES.length : SEVERITIES.indexOf(messageOf(alert).severity)
  const percentLost = ({ id }: Alert) => status.losses.get(id) ?? -1
  const isLoudLoss = (alert: Alert) => status.losses.has(alert.id) && rank(alert) < SEVERITIES.indexOf("INFO")
  /** The order of the console's overview, but with the silenced alerts last. */
  const worstFirst = (a: Alert, b: Alert) =>
    Number(isLoudLoss(b)) - Number(isLoudLoss(a)) || rank(a) - rank(b) || percentLost(b) - percentLost(a)

  /** An alert or a match. In a pipe, it is one line. */
  const matchEntry = (monitor: string, message: Alert["message"], notes: string, isSilenced = false) => {
    const title = `${colour.heading(oneLine(message.title))} ${colour.faint(`(${notes})`)}`
    const details = [oneLine(message.text), colour.faint(`monitor ${oneLine(monitor)}`)]
    const [label, style] = isSilenced
      ? ["silenced", colour.faint]
      : [message.severity, severityColour(message.severity)]
    if (width === Infinity) return entry(label, [title, ...details].join("  "), style)
    return [entry(label, title, style), ...details.map((text) => entry("", text))].join("\n")
  }

  const shownAlerts = status.alerts.toSorted(worstFirst).slice(0, ROWS)
  const alertLines = shownAlerts.map((alert) => {
    const group = unseenOf(alert)
    const notes = `for ${age(alert.alert!.since)}${group === undefined ? "" : `, ${waiting(group)}`}`
    return matchEntry(alert.monitor, messageOf(alert), notes, alert.silences.length > 0)
  })
  const untold = unseen.filter((group) => !shownAlerts.some((alert) => unseenOf(alert) === group))
  const untoldLines = [
    ...untold.slice(0, ROWS).map((group) => {
      const { time, message } = group.newest
      const notes = [...(time === null ? [] : [ago(time)]), ...endOf(group.newest), waiting(group)]
      return matchEntry(group.monitor, message, notes.join(", "))
    }),
    ...(status.unacknowledged?.hasMore ? ["and more; see the console"] : restOf(untold.length - ROWS)),
  ]

  const faultLine = ({ kind, resource, severity, text, since }: Fault): string => {
    const subject = oneLine([kind.toLowerCase(), resource ?? []].flat().join(" "))
    // Scripts know the line of a monitor without a duration.
    const duration = since === null || kind === "MONITOR" ? "" : colour.faint(` (for ${age(since)})`)
    return entry(severity, `${colour.heading(subject)}${duration}: ${oneLine(text)}`, severityColour(severity))
  }

  const faultLines = Array.from(
    Map.groupBy(status.faults, ({ severity, kind, remedy }) => `${severity} ${kind} ${remedy}`).values(),
    (alike) => [...alike.map(faultLine), remedyLine(alike[0]!.remedy)].join("\n"),
  )

  const { networks, sinks, silences, alertCount, faults, unread } = status
  const unconfirmed = status.unconfirmed ?? []
  const isEmpty = unread === null && networks.length === 0
  const parts = [
    prose(unread !== null && `Networks, sinks and alerts could not be read: ${oneLine(unread)}`),
    prose(isEmpty && `There is no network yet. \`${PROGRAM} init\` writes seeds for one.`),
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
    status.streamScans.length > 0 &&
      limited(
        ["STREAM READING HISTORY", "NETWORK", "BLOCK", "UP TO"],
        status.streamScans.map(({ monitors, network, block, to }) => [monitors, network, block, to]),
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
    alertCount > 0 &&
      [
        colour.faint(counted(alertCount, "OPEN ALERT", "OPEN ALERTS")),
        ...alertLines,
        ...restOf(alertCount - alertLines.length),
      ].join("\n"),
    untoldLines.length > 0 && [colour.faint("UNACKNOWLEDGED"), ...untoldLines].join("\n"),
    faults.length > 0 && [colour.faint(counted(faults.length, "FAULT", "FAULTS")), ...faultLines].join("\n"),
    ...(isEmpty ? [] : status.hints).map(
      ({ text, remedy }) => `${entry("hint", text, colour.faint)}\n${remedyLine(remedy)}`,
    ),
    prose(unread === null && !isEmpty && verdictOf(status, now)),
  ]
  return parts.filter((part) => part !== false).join("\n\n")
}
