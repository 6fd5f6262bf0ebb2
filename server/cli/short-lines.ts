import { Predicate } from "effect"
import type { Match, SinkEvent } from "../../core/model/sink-event.ts"

const WIDTH = 80
const ID_LENGTH = 6

/** One line of at most 80 characters for each match or retraction in a sink event. */
export const shortLines = (event: SinkEvent): string => {
  if (event.type === "retracted") return `RETRACTED ${event.match_id.slice(0, ID_LENGTH)}`
  return (event.type === "digest" ? event.matches : [event]).map(lineOf).join("\n")
}

const lineOf = ({ id, monitor, event, alert }: Match): string => {
  const { block, args } = event
  const number = Predicate.hasProperty(block, "number") ? [`#${String(block.number)}`] : []
  const status = alert === undefined ? [] : [alert.status.toUpperCase()]
  const fields = Object.entries(Predicate.isObject(args) ? args : event).flatMap(([name, value]) =>
    typeof value === "object" ? [] : [`${name}=${String(value).replace(/^(0x[\da-f]{4})[\da-f]{36,}$/i, "$1…")}`],
  )
  // Text from the chain must not control the terminal.
  const line = [id.slice(0, ID_LENGTH), ...number, monitor.padEnd(15), ...status, ...fields]
    .join(" ")
    .replaceAll(/\p{C}/gu, "?")
  return line.length > WIDTH ? `${line.slice(0, WIDTH - 1)}…` : line
}
