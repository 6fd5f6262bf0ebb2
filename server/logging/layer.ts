import { isatty } from "node:tty"
import { Cause, Clock, Console, Context, Effect, type Fiber, Layer, Logger, LogLevel, References } from "effect"
import { backgroundJob } from "../../core/plugin/for-server.ts"
import { LogSinkWriter } from "../../plugins/sinks/log/writer.ts"
import { entryOf, formats } from "./formats.ts"
import { makeLogOutput } from "./output.ts"
import { Repeats } from "./repeats.ts"
import type { LogSettings } from "./settings.ts"
import { StatusLine, withStatusLine } from "./status-line.ts"

const TextWriter = Context.Reference<(text: string) => Effect.Effect<void>>("blockwatcher/TextWriter", {
  defaultValue: () => Console.log,
})

/** Prints text at every log level. In a JSON log it becomes an entry, so that every line parses. */
export const printText = (text: string): Effect.Effect<void> => TextWriter.use((write) => write(text))

/** Sends log entries, printed text and the deliveries of log sinks to a file descriptor. */
export const logTo = (descriptor: number, settings: LogSettings): Layer.Layer<never> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const clock = yield* Clock.Clock
      const own = yield* Effect.fiber
      const format = formats[settings.format]
      const line = (fiber: Fiber.Fiber<unknown, unknown>, logLevel: LogLevel.Severity, message: string) =>
        format(
          entryOf({ fiber, logLevel, message, cause: Cause.empty, date: new Date(clock.currentTimeMillisUnsafe()) }),
        )
      const plain = yield* makeLogOutput(descriptor, (dropped, reason) =>
        line(own, "Error", `${dropped} log lines were dropped because the log could not be written: ${reason}`),
      )
      const output = withStatusLine(
        plain,
        settings.format === "pretty" && isatty(descriptor) && process.env["TERM"] !== "dumb",
      )

      const repeats = new Repeats()
      const summarise = Effect.sync(() => repeats.summarise().forEach((entry) => output.write(format(entry))))
      yield* Effect.addFinalizer(() => summarise)
      const logger = Logger.make((options) => {
        const entry = entryOf(options)
        if (repeats.admit(entry)) output.write(format(entry))
      })

      yield* backgroundJob("summarise repeated log lines", summarise, { before: "1 minute" }).pipe(
        Effect.provideService(Logger.CurrentLoggers, new Set([logger])),
        Effect.forkScoped,
      )

      return Context.make(Logger.CurrentLoggers, new Set([logger])).pipe(
        Context.add(References.MinimumLogLevel, settings.level),
        Context.add(StatusLine, output.pin),
        Context.add(TextWriter, (text) =>
          Effect.sync(() => output.write(settings.format === "json" ? line(own, "Info", text.trim()) : text)),
        ),
        Context.add(LogSinkWriter, (level, body) => {
          const deliver = Effect.withFiber((fiber) => output.deliver(line(fiber, level, body)))
          // A quieter log must not lose matches. Only a sink at the debug level asks to be hidden.
          return level === "Debug" ? Effect.asVoid(Effect.when(deliver, LogLevel.isEnabled(level))) : deliver
        }),
      )
    }),
  )
