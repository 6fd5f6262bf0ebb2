import { execFileSync } from "node:child_process"
import { tmpdir } from "node:os"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Metric, Scope } from "effect"
import { parse } from "yaml"
import { faults } from "../../core/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import slack from "../../plugins/sinks/slack/index.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../server/devnet/simulated/transfer.ts"
import { GraphqlServer } from "../../server/http.ts"
import { freePort } from "../support/free-port.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { BIN, launchNode } from "../support/process.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { resourcesOf, type Runtime, startRuntime } from "../support/runtime.ts"
import { waitFor, waitUntil } from "../support/wait.ts"

type Resources = NonNullable<Parameters<typeof startRuntime>[0]["resources"]>

const network = (id: string, urls: ReadonlyArray<string>, config: object = {}) => ({
  id,
  module: "evm-rpc",
  config: { chain_id: 1, urls, poll_interval_ms: 50, confirmations: 0, start: 1, ...config },
})

const monitor = (id: string, of: string, sinks: ReadonlyArray<string> | undefined, more: object = {}) => ({
  id,
  network: of,
  selector: { kind: "event", event: TRANSFER },
  ...(sinks && { sinks }),
  ...more,
})

/** With its own metrics, because troubles are kept with them. */
const start = (resources: Resources) =>
  startRuntime({ plugins: [evmRpc, webhook, slack], resources }).pipe(
    Effect.provideService(Metric.MetricRegistry, new Map()),
  )

const serve = (runtime: Runtime, port = 0) =>
  Layer.build(
    Layer.provide(
      GraphqlServer.layer({ host: "127.0.0.1", port, token: null, closeTimeoutMs: 100 }),
      Layer.succeedContext(runtime),
    ),
  ).pipe(Effect.map((built) => Context.get(built, GraphqlServer).url))

const launch = (url: string, args: ReadonlyArray<string>, env: Record<string, string> = {}) =>
  launchNode([BIN, ...args, "--url", url], { cwd: tmpdir(), env })

const run = Effect.fnUntraced(function* (...args: Parameters<typeof launch>) {
  const program = yield* launch(...args)
  return { code: yield* program.ended, ...program.output }
})

const oneTransfer = () => new SimulatedChain().mine(3).mine(1, [transfer(1, 2, 3, 4)])

describe("blockwatcher status", () => {
  it.live("gives a remedy once for the faults that share it", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(oneTransfer())
      const monitors = ["a", "b"].map((id) => monitor(id, "good", undefined))
      const runtime = yield* start({ networks: [network("good", [node.url])], monitors })
      const { stdout } = yield* run(yield* serve(runtime), ["status"])
      assert.match(stdout, /monitor a: .*no sink.*\nwarning +monitor b: .*no sink.*\n +→ .*correct its definition/)
    }),
  )

  it.live("names each fault once, with its remedy", () =>
    Effect.gen(function* () {
      const good = yield* simulatedNode(oneTransfer())
      const keyless = yield* simulatedNode(oneTransfer())
      keyless.fault = () => ({ http: { status: 401, body: '{"message":"no"}' } })
      const broken = yield* simulatedNode(oneTransfer())
      broken.fault = () => ({ http: { status: 500, body: "" } })
      const [refusing, down] = [yield* startReceiver(), yield* startReceiver()]
      refusing.always(respond(401, { body: "\u001B[2Jwrong key" }))
      down.always(respond(503))
      const runtime = yield* start({
        networks: [
          network("good", [good.url]),
          network("paused", [good.url]),
          network("other-chain", [good.url], { chain_id: 5 }),
          network("keyless", [`${keyless.url}/v3/a-very-secret-key`]),
          network("broken", [broken.url]),
        ],
        sinks: [
          { id: "refusing", module: "webhook", config: { url: `${refusing.origin}/a-very-secret-key` } },
          { id: "down", module: "webhook", config: { url: down.origin }, buffer: "DURABLE" },
          { id: "resting", module: "webhook", config: { url: down.origin } },
        ],
        monitors: [
          monitor("sends", "good", ["refusing", "down"]),
          monitor("unheard", "good", undefined),
          monitor("divides", "good", [], { predicate: "args.value / (args.value - 4) > 1" }),
          ...["paused", "other-chain", "keyless", "broken"].map((id) => monitor(`on-${id}`, id, [])),
        ],
        routes: [{ id: "nobody", match: { labels: { team: "none" } }, sinks: ["down"] }],
      })
      yield* waitUntil("it is paused", Effect.isSuccess(resourcesOf(runtime).pauseNetwork("paused")))
      yield* resourcesOf(runtime).pauseSink("resting")

      const expected: Record<string, RegExp> = {
        "network paused network_paused":
          /network paused: it is paused\n +→ .*`mutation \{ resumeNetwork\(id: "paused"\)/,
        "network other-chain network_failed": /network other-chain: .*chain.*\n +→ Correct the definition/,
        "network keyless node_refusing_key": /network keyless .*401.*\n +→ Renew the key/,
        "network broken node_down": /network broken .*500.*\n +→ Check the node/,
        "sink refusing sink_refusing": /sink refusing .*401.*\n +→ Correct the sink's secret/,
        "sink down sink_down": /sink down .*503.*\n +→ Check the receiver/,
        "sink resting sink_paused": /sink resting: it is paused.*\n +→ .*resumeSink/,
        "sink refusing dead_letters":
          /sink refusing .*it has 1 dead letter: .*401.*\n +→ .*dead-letters replay --group '/,
        "monitor divides monitor_error": /monitor divides: .*zero.*\n +→ It misses events/,
        "monitor unheard monitor_warning": /monitor unheard: .*no sink.*\n +→ .*correct its definition/,
        "route nobody route_warning": /route nobody: .*no monitor.*\n +→ .*correct its definition/,
      }
      const names = Effect.map(Effect.provideContext(faults, runtime), (found) =>
        found.map(({ kind, resource, cause }) => `${kind} ${resource} ${cause}`).toSorted(),
      )
      yield* waitFor("exactly these faults", names, (found) => found.join() === Object.keys(expected).toSorted().join())
      const url = yield* serve(runtime)
      const body = JSON.stringify({ query: "{ faults { action text(commands: false) remedy(commands: false) } }" })
      const request = { method: "POST", headers: { "content-type": "application/json" }, body }
      const paused = {
        action: "RESUME",
        text: "it is paused (by an operator)",
        remedy: "Once its receiver works, resume it. Then replay the dead letters that remain.",
      }
      assert.containSubset(yield* Effect.promise(async () => (await fetch(url, request)).json()), {
        data: { faults: [paused] },
      })
      const shown = yield* waitFor(
        "the failures are stored",
        run(url, ["status"]),
        ({ stdout }) => /sink down .*503/.test(stdout) && /sink refusing .*401/.test(stdout),
      )
      assert.strictEqual(shown.code, 1)
      assert.match(shown.stderr, /needs attention: \d+ faults\n/)
      for (const pattern of Object.values(expected)) assert.match(shown.stdout, pattern)
      assert.match(shown.stdout, /^down +failing +webhook +1 \(oldest/m)
      assert.notInclude(shown.stdout, "\u001B")
      assert.notInclude(shown.stdout, "a-very-secret-key")
    }),
  )

  it.live("has remedies that end the faults of a refusing receiver when they are copied", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(oneTransfer())
      const receiver = yield* startReceiver()
      receiver.always(respond(404))
      const runtime = yield* start({
        networks: [network("net", [node.url])],
        sinks: [{ id: "hook", module: "webhook", config: { url: receiver.origin } }],
        monitors: [monitor("sends", "net", ["hook"])],
      })
      const url = yield* serve(runtime)
      const current = Effect.provideContext(faults, runtime)
      const quoted = Effect.map(current, (found) => found.flatMap(({ remedy }) => /`(.*)`/.exec(remedy)?.[1] ?? []))
      const [mutation, replay] = yield* waitFor("both remedies", quoted, ({ length }) => length === 2)

      const line = replay!.replace("blockwatcher dead-letters replay", "printf '%s\\n' dead-letters discard")
      const words = execFileSync("sh", ["-c", line], { encoding: "utf8" }).trimEnd().split("\n")
      assert.deepInclude(yield* run(url, words), { code: 0 })
      const request = { method: "POST", headers: { "content-type": "application/json" } }
      yield* Effect.promise(() => fetch(url, { ...request, body: JSON.stringify({ query: mutation }) }))
      assert.deepStrictEqual(yield* current, [])
    }),
  )

  it.live("exits with 1 for an open alert, and with 0 once it is silenced, even with a hint", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(oneTransfer())
      const chat = yield* startReceiver()
      chat.always(respond(200, { body: "ok" }))
      const runtime = yield* start({
        networks: [network("net", [node.url])],
        sinks: [{ id: "chat", module: "slack", config: { url: chat.origin } }],
        monitors: [
          monitor("large", "net", ["chat"], {
            severity: "critical",
            predicate: "args.value > 1",
            gate: { type: "edge" },
          }),
        ],
      })
      yield* waitUntil("the alert is sent", () => chat.requests.length > 0)
      const url = yield* serve(runtime)
      const firing = yield* run(url, ["status"], { FORCE_COLOR: "1" })
      assert.deepInclude(firing, { code: 1, stderr: "blockwatcher: needs attention: 1 open alert\n" })
      assert.include(firing.stdout, "\u001B[31mcritical")

      yield* resourcesOf(runtime).putSilence({
        id: "known",
        match: {},
        until: new Date(Date.now() + 600_000).toISOString(),
      })
      const silenced = yield* run(url, ["status", "--json"])
      assert.strictEqual(silenced.code, 0)
      assert.containSubset(JSON.parse(silenced.stdout), {
        faults: [],
        networks: [{ id: "net", state: "RUNNING", monitorCount: 1 }],
        alerts: [{ monitor: "large", silences: [{ id: "known" }] }],
        hints: [{ cause: "faults_unrouted" }],
      })

      yield* resourcesOf(runtime).putRoute(parse(/hint .*\n.*Save `(.*)`/.exec(firing.stdout)![1]!))
      const { stdout } = yield* run(url, ["status"])
      assert.notMatch(stdout, /hint|Nothing needs attention/)
      assert.match(stdout, /ALERT\nsilenced .*1 unacknowledged.*monitor large\n[^]*held back by 1 silence/)
    }),
  )

  it.live("tells an alert once within COLUMNS, and prints the JSON of 0.6.0 at any width", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(oneTransfer())
      const alarm = { severity: "critical", title: "Large", message: "The vault is empty", gate: { type: "edge" } }
      const runtime = yield* start({
        networks: [network("net", [node.url])],
        monitors: [monitor("large", "net", [], { ...alarm, predicate: "args.value > 1" })],
      })
      yield* waitForCheckpoint(runtime, "net", 4)
      const url = yield* serve(runtime)
      const { stdout } = yield* run(url, ["status"], { COLUMNS: "50" })
      assert.lengthOf(stdout.match(/The vault is empty/g)!, 1, stdout)
      for (const line of stdout.split("\n")) assert.isAtMost(line.length, 50, line)

      const json = JSON.parse((yield* run(url, ["status", "--json"], { COLUMNS: "20" })).stdout)
      const { id, alert } = json.alerts[0]
      const text = "The vault is empty"
      const message = { severity: "CRITICAL", title: "Large", text }
      const newest = { id, time: alert.since, message: { text } }
      const expected = {
        faults: [],
        networks: json.networks,
        sinks: [],
        silences: [],
        alerts: [{ id, monitor: "large", network: "net", alert: { since: alert.since }, message, silences: [] }],
        alertCount: 1,
        unconfirmed: [],
        unconfirmedError: null,
        streamScans: [],
        unacknowledged: { hasMore: false, groups: [{ monitor: "large", count: 1, hasMore: false, newest }] },
        enabledMonitors: 1,
        hints: json.hints,
        unread: null,
      }
      assert.strictEqual(JSON.stringify(json), JSON.stringify(expected))
    }),
  )

  it.live("lists a loss before an older alert, and says that an unacknowledged alert has resolved", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(4, (block) => [transfer(1, 2, 3, block)])
      const node = yield* simulatedNode(chain)
      const alarm = (id: string, predicate: string, gate = {}) =>
        monitor(id, "net", [], { severity: "critical", title: id, predicate, gate: { type: "edge", ...gate } })
      const runtime = yield* start({
        networks: [network("net", [node.url])],
        monitors: [
          alarm("supply", "args.value > 1"),
          alarm("pause", "args.value == 2"),
          alarm("theft", "args.value == 4", { incident: "vault" }),
        ],
      })
      yield* waitForCheckpoint(runtime, "net", 4)
      const { stdout } = yield* run(yield* serve(runtime), ["status"])
      assert.match(stdout, /ALERTS\ncritical +theft .*\ncritical +supply /)
      assert.match(stdout, /UNACKNOWLEDGED\ncritical +pause \(.* ago, resolved, 1 unacknowledged\)/)
    }),
  )

  it.live("exits with 0 if more alerts are silenced than a page holds", () =>
    Effect.gen(function* () {
      const logs = Array.from({ length: 201 }, (_, i) => transfer(1, 2, 3 + i, 4))
      const node = yield* simulatedNode(new SimulatedChain().mine(3).mine(1, logs))
      const chat = yield* startReceiver()
      const runtime = yield* start({
        networks: [network("net", [node.url])],
        sinks: [{ id: "chat", module: "slack", config: { url: chat.origin } }],
        silences: [{ id: "known", match: {}, until: new Date(Date.now() + 600_000).toISOString() }],
        monitors: [
          monitor("large", "net", ["chat"], { predicate: "args.value > 1", gate: { type: "edge", by: "args.to" } }),
        ],
      })
      yield* waitForCheckpoint(runtime, "net", 4)
      const { code, stdout, stderr } = yield* run(yield* serve(runtime), ["status", "--json"])
      assert.deepStrictEqual([code, stderr, JSON.parse(stdout).alertCount], [0, "", 201])
    }),
  )
})

describe("blockwatcher tail", () => {
  it.live("shows the newest matches, then matches and retractions, without a gap while the API is away", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(3, (block) => [transfer(1, 2, 3, block)])
      const node = yield* simulatedNode(chain)
      const runtime = yield* start({
        networks: [network("net", [node.url])],
        monitors: [
          monitor("loud", "net", [], { severity: "critical", title: "Loud", message: "moved {{ event.args.value }}" }),
          monitor("quiet", "net", [], { selector: { kind: "event", address: addressOf(1), event: TRANSFER } }),
        ],
      })
      const reaches = (block: number) =>
        waitFor(
          "the block is read",
          resourcesOf(runtime).networks,
          ([net]) => net!.checkpoint?.cursor.primary === block,
        )
      yield* reaches(3)
      const port = yield* Effect.promise(freePort)
      const url = `http://127.0.0.1:${port}/graphql`
      const api = yield* Scope.fork(yield* Effect.scope)
      yield* Scope.provide(serve(runtime, port), api)
      const mistyped = yield* run(url, ["tail", "--monitor", "load"])
      assert.deepInclude(mistyped, { code: 1, stderr: 'blockwatcher: the server has no monitor "load"\n' })
      const tail = yield* launch(url, ["tail", "--severity", "critical", "--last", "2"])
      yield* tail.waitUntil("it follows", () => tail.output.stderr.includes("Waiting"))
      chain.mine(1, [transfer(1, 2, 3, 4)])
      yield* tail.waitUntil("it shows a live match", () => tail.output.stdout.includes("moved 4"))
      yield* Scope.close(api, Exit.void)
      chain.reorg(1, { length: 2, logs: (block) => [transfer(1, 2, 3, 10 * block)] })
      yield* reaches(5)
      yield* serve(runtime, port)
      yield* tail.waitUntil("it has caught up", () => tail.output.stdout.includes("moved 50"))
      assert.strictEqual(yield* tail.stop, 0)
      const lines = tail.output.stdout.trimEnd().split("\n")
      assert.deepStrictEqual(
        lines.map((line) => /UTC {2}(\w+) +Loud .*moved (\d+)/.exec(line)?.slice(1).join(" ")),
        ["critical 2", "critical 3", "critical 4", "retracted 4", "critical 40", "critical 50"],
      )
      assert.include(tail.output.stderr, "Connected again")
    }),
  )
})
