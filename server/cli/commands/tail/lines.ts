import { formatTime } from "../../../../core/base/for-server.ts"
import { formatCursor, type ResetEvent } from "../../../../core/model/for-server.ts"
import { colour, severityColour } from "../../terminal/colours.ts"
import { oneLine } from "../../terminal/table.ts"
import type { Match } from "./queries.ts"

/** What `tail --json` prints for a match or retraction. For a reset, it prints the `ResetEvent`. */
export interface Line {
  readonly type: "match" | "retracted"
  readonly id: string
  readonly network: string
  readonly monitor: string
  readonly block: string
  /** The match's message. Null if the match is retracted and no longer stored. */
  readonly message: Match["message"] | null
  readonly event?: unknown
}

const labelOf = ({ type, message }: Line): readonly [text: string, style: (text: string) => string] => {
  if (type === "retracted" || message === null) return ["retracted", colour.warning]
  if (message.lapsed) return ["ended", String]
  if (message.status === "RESOLVED") return ["resolved", colour.good]
  return [message.severity.toLowerCase(), severityColour(message.severity)]
}

export const resetText = ({ network, after }: ResetEvent): string =>
  colour.warning(
    oneLine(
      `The database was restored. Disregard the matches of ${network} after block ${formatCursor(after)}: those that still hold follow.`,
    ),
  )

/**
 * A match or retraction as a line for the terminal.
 * @param now in ms, for a message without a time
 */
export const lineText = (line: Line, now: number): string => {
  const { type, id, network, monitor, block, message } = line
  const [label, style] = labelOf(line)
  const time = type === "retracted" || !message?.time ? now : Date.parse(message.time)
  return [
    colour.faint(formatTime(time)),
    style(label.padEnd("retracted".length)),
    colour.heading(oneLine(message?.title ?? monitor)),
    oneLine(message?.text ?? `Match ${id} no longer holds`),
    colour.faint(oneLine(`${network} block ${block}`)),
  ].join("  ")
}
