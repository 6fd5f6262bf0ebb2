import { existsSync } from "node:fs"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { Command } from "effect/cli"
import { TestClock } from "effect/testing"
import { shortLines } from "../../server/cli/commands/devnet/command.ts"
import { parseDotEnv } from "../../server/cli/process/read-dot-env.ts"
import { plugin } from "../../server/cli/commands/plugin/command.ts"
import { startSimulatedDevnet } from "../../server/devnet/simulated/devnet.ts"
import { ReorgSchedule } from "../../server/http/graphiql-countdown.ts"
import { withStatusLine } from "../../server/logging/status-line.ts"
import { getPage } from "../support/page.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../support/process.ts"

describe("the devnet command", () => {
  it.live(
    "reads .env, prints a curl example with the token header and one message per match, and serves a countdown",
    () =>
      Effect.gen(function* () {
        const cwd = yield* temporaryFolder
        yield* writeFiles(cwd, { ".env": "BLOCKWATCHER_PORT=overridden\nBLOCKWATCHER_API_TOKEN=s3cret\n" })
        const { output, waitUntil } = yield* launchNode([BIN, "devnet", "--simulated", "--faults", "none"], {
          cwd,
          env: { BLOCKWATCHER_PORT: "0" },
        })
        yield* waitUntil("a match is printed", () =>
          /^\[warning\] Large transfer: [\d,.]+ DEVD .*(Treasury|Alice|Bob)/m.test(output.stdout),
        )
        assert.include(output.stdout, '-H "authorization: Bearer $BLOCKWATCHER_API_TOKEN"')
        for (const text of ["s3cret", '"match', "\u001B"]) assert.notInclude(output.stdout, text)
        const page = yield* Effect.promise(() => getPage(/open (http\S+)/.exec(output.stdout)![1]!))
        assert.isAtMost(Number.parseInt(String(page.headers["blockwatcher-next-reorg"])), 30)
        assert.isTrue(page.text.includes("The next reorg is due"))
      }),
  )

  it.effect("reorganises within 30 seconds, at the announced time", () =>
    Effect.gen(function* () {
      const schedule = { dueAt: 0 }
      const times: Array<number> = []
      yield* startSimulatedDevnet({ faults: "none", seed: 1 }).pipe(
        Effect.provideService(ReorgSchedule, schedule),
        Effect.provide(Logger.layer([Logger.make(({ date }) => times.push(date.getTime()))])),
      )
      yield* TestClock.adjust("1 second")
      const announced = schedule.dueAt
      yield* TestClock.adjust("29 seconds")
      assert.deepStrictEqual(times, [announced])
    }),
  )

  it("fits any match on one line, and names it in its retraction", () => {
    const match = { id: "abcdef0123", monitor: "m", network: "n", event: { name: `\u001B[2J\n${"x".repeat(200)}` } }
    assert.match(shortLines({ type: "digest", matches: [match, match] }), /^(abcdef m {15}name=\?\[2J\?x{46}…\n?){2}$/)
    assert.strictEqual(shortLines({ type: "retracted", match_id: match.id }), "RETRACTED abcdef")
  })

  it.effect("keeps the URL below the log on a terminal until it stops", () =>
    Effect.gen(function* () {
      const written: Array<string> = []
      const output = withStatusLine({ write: (text) => void written.push(text), deliver: () => Effect.void }, true)
      yield* Effect.scoped(Effect.map(output.pin("the URL"), () => output.write("a match")))
      output.write("stopped")
      assert.match(written[1]!, /a match\n.*the URL/)
      assert.strictEqual(written.at(-1), "stopped")
    }),
  )
})

describe("a .env file", () => {
  it("may have comments, quotes, export and CRLF, and keeps a # inside a value", () => {
    const lines = [
      "# note",
      "export A = 1 # note",
      "B=pa#ss=",
      "C=",
      `D="two\\nlines" # note`,
      "E='x",
      "${y}'",
      "F= # note",
    ]
    const { variables, warnings } = parseDotEnv(lines.join("\r\n"))
    assert.deepStrictEqual(Object.fromEntries(variables), {
      A: "1",
      B: "pa#ss=",
      C: "",
      D: "two\nlines",
      E: "x\n${y}",
      F: "",
    })
    assert.deepStrictEqual(warnings, [])
  })

  it("has its unusable lines named, without their values", () => {
    const { variables, warnings } = parseDotEnv(`A s3cret\nB="s3cret\nC=\${A}s3cret\nD="1"`)
    assert.deepStrictEqual([...variables.keys()], ["C", "D"])
    assert.match(warnings.join(), /line 1 is ignored.*line 2 is ignored.*line 3 .*not expanded/)
    assert.notInclude(warnings.join(), "s3cret")
  })
})

describe("blockwatcher plugin new", () => {
  const run = (...args: Array<string>) =>
    Effect.provide(Command.runWith(plugin, { version: "" })(args), NodeServices.layer)

  it.effect("writes a sink, a source and a function that pass their tests in a folder without packages", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      for (const kind of ["sink", "source", "function"])
        yield* run("new", kind, `my-${kind}`, "--dir", join(cwd, "all"))
      const tests = yield* launchNode([BIN, "plugin", "test", "all"], { cwd, env: {} })
      yield* tests.ended
      assert.match(tests.output.stdout, /pass 23\n.*fail 0/, tests.output.stdout + tests.output.stderr)
    }),
  )

  it.effect("refuses a name that is invalid, built in or taken, and writes nothing", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      yield* writeFiles(folder, { "taken.ts": "" })
      for (const [name, reason] of [
        ["a/b", "letters"],
        ["webhook", "built-in"],
        ["taken", "already exists"],
      ] as const) {
        assert.include((yield* Effect.flip(run("new", "sink", name, "--dir", folder))).message, reason)
        assert.isFalse(existsSync(join(folder, name)))
      }
    }),
  )
})
