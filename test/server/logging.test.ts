import { execFileSync } from "node:child_process"
import { closeSync, constants, openSync, readFileSync } from "node:fs"
import { Socket } from "node:net"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Cause, ConfigProvider, Effect, Logger, Redacted } from "effect"
import { TestClock } from "effect/testing"
import { LogSinkWriter } from "../../plugins/sinks/log/writer.ts"
import { entryOf, formats } from "../../server/logging/formats.ts"
import { logTo } from "../../server/logging/layer.ts"
import { type LogSettings, readLogSettings } from "../../server/logging/settings.ts"
import { launchNode, temporaryFolder } from "../support/process.ts"

const deliver = (body: string) => LogSinkWriter.use((write) => write("Info", body))

/** The lines that a program leaves in a log file. */
const logOf = Effect.fnUntraced(function* <E>(program: Effect.Effect<unknown, E>, settings: Partial<LogSettings> = {}) {
  const path = join(yield* temporaryFolder, "log")
  const descriptor = openSync(path, "a")
  yield* Effect.provide(program, logTo(descriptor, { level: "Info", format: "json", ...settings }))
  closeSync(descriptor)
  return readFileSync(path, "utf8").split("\n").slice(0, -1)
})

describe("the log", () => {
  const entry = Effect.logWarning('a "b"\nc', { n: 1n }, Cause.fail("why")).pipe(
    Effect.annotateLogs({ sink: "s", key: Redacted.make("hunter2") }),
  )

  it.effect("writes logfmt exactly as Effect does", () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const both = Logger.make((it) => lines.push(formats.logfmt(entryOf(it)), Logger.formatLogFmt.log(it)))
      yield* Effect.provide(entry, Logger.layer([both]))
      assert.include(lines[0], "level=WARN")
      assert.strictEqual(lines[0], lines[1])
    }),
  )

  it.effect("writes json and pretty entries without secrets", () =>
    Effect.gen(function* () {
      const [json] = yield* logOf(entry)
      assert.include(JSON.parse(json!), { level: "WARN", sink: "s", key: "<redacted>" })
      assert.match((yield* logOf(entry, { format: "pretty" })).join(), /WARN.* a "b".*sink=s key=<redacted>.*why/)
    }),
  )

  it.effect("counts repeats and logs them once a minute, until a minute passes without any", () =>
    Effect.gen(function* () {
      const fail = (sink: string, times: number) =>
        Effect.suspend(() => {
          const id = crypto.randomUUID()
          return Effect.annotateLogs(Effect.logError(`delivery is dead: HTTP 401: ${id}`), { sink, match: id })
        }).pipe(Effect.replicateEffect(times))
      const minute = TestClock.adjust("1 minute")
      const lines = yield* logOf(
        Effect.all([fail("a", 1000), fail("b", 1), minute, fail("a", 70), minute, minute, fail("a", 7)]),
      )
      const shown = lines.map((line) => JSON.parse(line)).map(({ sink, repeated = "" }) => sink + repeated)
      assert.strictEqual(shown.join(" "), "a a a a a b a995 a70 a a a a a a2")
    }),
  )

  it.effect("neither merges nor hides the deliveries of a log sink", () =>
    Effect.gen(function* () {
      const program = Effect.andThen(Effect.logWarning("hidden"), Effect.replicateEffect(deliver("same"), 20))
      assert.lengthOf(yield* logOf(program, { level: "Error" }), 20)
    }),
  )

  it.effect("names the valid levels and formats", () =>
    Effect.gen(function* () {
      const problems: Array<string> = []
      const env = { BLOCKWATCHER_LOG_LEVEL: "loud", BLOCKWATCHER_LOG_FORMAT: "xml" }
      yield* Effect.provide(readLogSettings(problems), ConfigProvider.layer(ConfigProvider.fromEnvRecord(env)))
      assert.deepStrictEqual(problems, [
        'BLOCKWATCHER_LOG_LEVEL is "loud": expected one of debug, info, warn, error',
        'BLOCKWATCHER_LOG_FORMAT is "xml": expected one of pretty, logfmt, json',
      ])
    }),
  )

  it.live("survives a pipe that is not read and then closed, and accounts for every line", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      execFileSync("mkfifo", ["pipe"], { cwd })
      const fd = openSync(join(cwd, "pipe"), constants.O_RDONLY | constants.O_NONBLOCK)
      const child = yield* launchNode([join(import.meta.dirname, "log-flood.ts")], {
        cwd,
        env: {},
        wrapper: ["sh", "-c", 'exec "$@" > pipe', "sh"],
      })
      yield* child.waitUntil("it has logged everything", () => child.output.stderr.includes("flooded"))
      assert.notInclude(child.output.stderr, "delivered")

      let text = ""
      const reader = new Socket({ fd, writable: false }).on("data", (chunk) => (text += chunk))
      const dropped = () => /(\d+) log lines were dropped/.exec(text)?.[1]
      yield* child.waitUntil(
        "logging resumes",
        () => dropped() !== undefined && child.output.stderr.includes("delivered"),
      )
      assert.include(text, 'message="a match"')
      assert.isBelow(text.length, 3 * 2 ** 20)
      assert.strictEqual(text.match(/^timestamp=.* x{1000}"$/gm)!.length + Number(dropped()), 5_000)

      reader.destroy()
      yield* child.waitUntil("a delivery fails", () => child.output.stderr.includes("cannot be written: EPIPE"))
      assert.strictEqual(yield* child.stop, 0)
    }),
  )
})
