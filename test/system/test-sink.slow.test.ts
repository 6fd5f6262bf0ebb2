import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { startChat } from "../support/destinations/chat.ts"
import { slackApp } from "../support/destinations/slack.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { BIN, launchNode, startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"

const TICKER = join(import.meta.dirname, "../../examples/plugins")

const ask = (url: string, query: string) => Effect.promise(() => graphqlData(url, query))

const command = Effect.fnUntraced(function* (cwd: string, args: ReadonlyArray<string>, env = {}) {
  const { ended, output } = yield* launchNode([BIN, ...args], { cwd, env })
  return { code: yield* ended, text: output.stdout + output.stderr }
})

describe("checkSink, testSink and test-sink", () => {
  it.live("ask and post once, say what to do, and send no match to a receiver of deposits", () =>
    Effect.gen(function* () {
      const slack = yield* startChat(slackApp)
      const receiver = yield* startReceiver()
      const folder = yield* temporaryFolder
      yield* writeFiles(folder, {
        "networks/clock.json": { id: "clock", module: "ticker", config: { interval_ms: 60_000 } },
        "monitors/outflow.json": {
          id: "outflow",
          network: "clock",
          title: "Large outflow",
          severity: "critical",
          selector: { every: 2 },
          sinks: [],
        },
        "sinks/chat.json": { id: "chat", module: "slack", config: slack.config },
        "sinks/deposits.json": { id: "deposits", module: "webhook", config: { url: receiver.origin } },
      })
      const { url, output } = yield* startServe({
        DATABASE_URL: `sqlite:${folder}/rows.db`,
        SEEDS_DIR: folder,
        PLUGINS_DIR: TICKER,
      })
      const mutate = (call: string) =>
        Effect.map(ask(url, `mutation { it: ${call} { result reason } }`), (data) => data.it)

      assert.deepStrictEqual((yield* ask(url, "{ sinks { id buffer } }")).sinks, [
        { id: "chat", buffer: "DURABLE" },
        { id: "deposits", buffer: "MEMORY" },
      ])
      assert.strictEqual((yield* mutate('checkSink(id: "chat")')).result, "GOOD")
      assert.isEmpty(slack.messages)

      const posted = yield* command(folder, ["test-sink", "chat", "--monitor", "outflow", "--url", url])
      assert.deepStrictEqual(posted, { code: 0, text: "sink chat accepted a test message\n" })
      assert.lengthOf(slack.messages, 1)
      assert.match(slack.messages[0]!.text, /Test: Large outflow[^]*Nothing has happened[^]*critical/)

      slack.fault = "token"
      const checked = yield* mutate('checkSink(id: "chat")')
      const refused = yield* command(folder, ["test-sink", "chat", "--url", url])
      assert.deepStrictEqual([checked.result, refused.code], ["REFUSED", 1])
      for (const text of [checked.reason, refused.text]) assert.match(text, slackApp.advice.token!)
      assert.notInclude(checked.reason + refused.text + output.stdout + output.stderr, slackApp.secret)
      slack.fault = "outage"
      assert.strictEqual((yield* mutate('testSink(id: "chat")')).result, "UNKNOWN")

      slack.fault = null
      yield* ask(url, 'mutation { pauseSink(id: "chat") { id } }')
      assert.match((yield* mutate('testSink(id: "chat")')).reason, /paused; resume it first/)
      assert.strictEqual((yield* mutate('checkSink(id: "deposits")')).result, "UNKNOWN")
      assert.isEmpty(receiver.requests)
      assert.match((yield* mutate('testSink(id: "deposits")')).reason, /^HTTP 2\d\d from/)
      for (const call of ['testSink(id: "nobody")', 'checkSink(id: "nobody")', 'testSink(id: "chat", monitor: "no")']) {
        const { errors } = yield* Effect.promise(() => graphql(url, `mutation { ${call} { result } }`))
        assert.strictEqual(errors[0]?.extensions?.code, "NOT_FOUND", call)
      }
      assert.deepStrictEqual([slack.messages.length, slack.violations, slack.excess], [1, [], 0])
      assert.deepStrictEqual(
        receiver.requests.map(({ body }) => String(body)),
        ['{"type":"digest","matches":[]}'],
      )

      const bufferOf = (buffer: string) =>
        ask(
          url,
          `mutation { putSink(input: { id: "new", module: "slack", config: { url: "${receiver.origin}" } ${buffer} }) { buffer } }`,
        ).pipe(Effect.map((data) => data.putSink.buffer))
      assert.strictEqual(yield* bufferOf(""), "DURABLE")
      assert.strictEqual(yield* bufferOf("buffer: MEMORY"), "MEMORY")
    }),
  )
})

describe("a user's own plugin named slack", () => {
  it.live("can be written, keeps its sinks and their buffer, and causes a warning", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      yield* writeFiles(folder, { "seeds/sinks/own.json": { id: "own", module: "slack", config: {} } })
      const variables = { SEEDS_DIR: `${folder}/seeds`, PLUGINS_DIR: `${folder}/plugins` }
      const env = { BLOCKWATCHER_SEEDS_DIR: variables.SEEDS_DIR, BLOCKWATCHER_PLUGINS_DIR: variables.PLUGINS_DIR }
      assert.strictEqual((yield* command(folder, ["plugin", "new", "sink", "slack"], env)).code, 0)
      // As an earlier release wrote it, so that only the built-in plugin could make the sink durable.
      const file = `${folder}/plugins/slack/index.ts`
      const written = readFileSync(file, "utf8")
      assert.include(written, "durable: true,")
      writeFileSync(file, written.replace("durable: true,", ""))
      assert.strictEqual((yield* command(folder, ["check"], env)).code, 0)

      const { url, output } = yield* startServe({ ...variables, DATABASE_URL: `sqlite:${folder}/rows.db` })
      const { sinks, plugins } = yield* ask(url, "{ sinks { state buffer } plugins { name source error } }")
      assert.deepStrictEqual(sinks, [{ state: "RUNNING", buffer: "MEMORY" }])
      assert.deepStrictEqual(
        plugins.filter(({ name }: { name: string }) => name === "slack"),
        [{ name: "slack", source: `${folder}/plugins/slack`, error: null }],
      )
      assert.match(output.stdout + output.stderr, /your plugin slack \(.*\) hides the built-in one/)
    }),
  )
})
