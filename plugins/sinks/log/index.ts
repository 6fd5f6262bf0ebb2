import { Effect, Schema } from "effect"
import { type Delivery, type Input, type Message, SinkPlugin } from "../../../core/plugin/index.ts"
import { LogSinkWriter } from "./writer.ts"

const severities = { debug: "Debug", info: "Info", warn: "Warn", error: "Error" } as const

const LogConfig = Schema.Struct({
  level: Schema.Literals(["debug", "info", "warn", "error"])
    .pipe(Schema.withDecodingDefault(Effect.succeed("info" as const)))
    .annotateKey({ description: "The level of its log lines." }),
  format: Schema.Literals(["json", "message"])
    .pipe(Schema.withDecodingDefault(Effect.succeed("json" as const)))
    .annotateKey({ description: "Whether a line holds the JSON of an event, or its message for people." }),
})

const lineOf = ({ severity, title, text, links }: Message): string =>
  [`[${severity}] ${title}: ${text}`, ...links.slice(0, 1).map(({ url }) => url)].join(" ")

/** One line for each message of a delivery. An event without a message, such as a reset, is written as JSON. */
const messageLines = ({ items, body }: Delivery) =>
  Effect.map(items ?? Effect.succeed([]), (all) =>
    all.length === 0 ? [body] : all.map(({ message }) => lineOf(message)),
  )

/** The `config` of a sink whose module is `log`, as a program writes it. */
export type LogConfig = Input<typeof LogConfig.Encoded>

/**
 * Writes each event to the log, as one line of canonical JSON with the delivery's id, or as one line for each message.
 *
 * @example
 * ```ts
 * import { defineSink } from "blockwatcher"
 * import log from "blockwatcher/plugins/log"
 *
 * const printer = defineSink({
 *   id: "printer",
 *   module: log,
 *   config: { format: "message" },
 * })
 * ```
 */
export default SinkPlugin.make({
  name: "log",
  config: LogConfig,
  make: ({ level, format }) => {
    const log = (line: string) => LogSinkWriter.use((write) => write(severities[level], line))
    const writeJson = (_event: unknown, { id, body, nonce }: Delivery) =>
      log(body).pipe(Effect.annotateLogs(nonce === null ? { delivery: id } : { delivery: id, attempt: nonce }))
    const writeMessages = (_event: unknown, delivery: Delivery) =>
      Effect.flatMap(messageLines(delivery), (lines) => Effect.forEach(lines, log, { discard: true }))
    const deliver = format === "json" ? writeJson : writeMessages
    return Effect.succeed({ timeoutMs: 5_000, deliver, reset: deliver })
  },
})
