import { Effect, Schema } from "effect"
import { type Delivery, SinkPlugin } from "../../../core/plugin/index.ts"
import { LogSinkWriter } from "./writer.ts"

const severities = { debug: "Debug", info: "Info", warn: "Warn", error: "Error" } as const

const LogConfig = Schema.Struct({
  level: Schema.Literals(["debug", "info", "warn", "error"]).pipe(
    Schema.withDecodingDefault(Effect.succeed("info" as const)),
  ),
})

/** Writes each event to the log as one line: its canonical JSON, annotated with the delivery's id. */
export default SinkPlugin.make({
  name: "log",
  config: LogConfig,
  make: ({ level }) => {
    const log = (body: string) => LogSinkWriter.use((write) => write(severities[level], body))
    const deliver = (_event: unknown, { id, body, nonce }: Delivery) =>
      log(body).pipe(Effect.annotateLogs(nonce === null ? { delivery: id } : { delivery: id, attempt: nonce }))
    return Effect.succeed({ timeoutMs: 5_000, deliver, reset: deliver })
  },
})
