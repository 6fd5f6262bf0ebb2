import { styleText } from "node:util"
import { Array as Arrays, Cause, Formatter, type Logger, type LogLevel, References } from "effect"

/** A log entry as plain data. Effect's own formats need the running fiber, so they cannot format an entry later. */
export interface Entry {
  readonly date: Date
  readonly level: LogLevel.LogLevel
  readonly fiber: number
  readonly messages: ReadonlyArray<string>
  /** The cause, the log spans and the annotations. */
  readonly fields: Readonly<Record<string, string | number>>
}

const textOf = (value: unknown): string => (typeof value === "string" ? value : Formatter.format(value, { space: 0 }))

export const entryOf = ({ date, logLevel, fiber, message, cause }: Logger.Options<unknown>): Entry => {
  const fields: Record<string, string | number> = cause.reasons.length > 0 ? { cause: Cause.pretty(cause) } : {}
  for (const [name, start] of fiber.getRef(References.CurrentLogSpans)) fields[name] = `${date.getTime() - start}ms`
  for (const [name, value] of Object.entries(fiber.getRef(References.CurrentLogAnnotations))) {
    fields[name] = typeof value === "number" ? value : textOf(value)
  }
  return { date, level: logLevel, fiber: fiber.id, messages: Arrays.ensure(message).map(textOf), fields }
}

const pair = (name: string, value: string): string =>
  ` ${name.replaceAll(/[\s="]/g, "_")}=${/[\s="]/.test(value) ? JSON.stringify(value) : value}`

const pairs = (fields: Entry["fields"]): string =>
  Object.entries(fields).reduce((text, [name, value]) => text + pair(name, String(value)), "")

const logfmt = ({ date, level, fiber, messages, fields }: Entry): string =>
  `timestamp=${date.toISOString()} level=${level.toUpperCase()} fiber=#${fiber}` +
  messages.map((message) => pair("message", message)).join("") +
  pairs(fields)

const json = ({ date, level, fiber, messages, fields }: Entry): string => {
  const fixed = { timestamp: date, level: level.toUpperCase(), fiber: `#${fiber}`, message: messages.join(" ") }
  // The fixed keys come first, and an annotation cannot replace them.
  return JSON.stringify(Object.assign({ ...fixed }, fields, fixed))
}

const COLOURS: Partial<Record<LogLevel.LogLevel, "green" | "yellow" | "red">> = {
  Info: "green",
  Warn: "yellow",
  Error: "red",
  Fatal: "red",
}

const pretty = ({ date, level, messages, fields: { cause, ...fields } }: Entry): string => {
  const time = `${date.toTimeString().slice(0, 8)}.${String(date.getMilliseconds()).padStart(3, "0")}`
  const label = styleText(COLOURS[level] ?? "blue", level.toUpperCase())
  const line = `${styleText("dim", `[${time}]`)} ${label} ${messages.join(" ")}${styleText("dim", pairs(fields))}`
  return cause === undefined ? line : `${line}\n${cause}`
}

export const formats = { pretty, logfmt, json }

export type LogFormat = keyof typeof formats
