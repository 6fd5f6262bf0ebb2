import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Metric } from "effect"
import { seedSchemas } from "../../core/definitions/seeds/json-schemas.ts"
import { seedYaml } from "../../core/definitions/seeds/write.ts"
import { Action, functionSink } from "../../core/index.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import evmRpc, { evmNativeTransfer } from "../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { GraphqlServer } from "../../server/http.ts"
import { anvil } from "../support/anvil.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { validatorOf } from "../support/seed-schemas.ts"
import { waitFor } from "../support/wait.ts"

const CUSTOMER = "0x1111111111111111111111111111111111111111"
const deposits = evmNativeTransfer({ id: "deposits", network: "ethereum", depth: "transaction", to: CUSTOMER })

const networkAt = (url: string) => ({
  id: "ethereum",
  module: "evm-rpc",
  config: { chain_id: 31337, urls: [url], start: 0, poll_interval_ms: 20, confirmations: 0 },
})

const serve = Effect.fnUntraced(
  function* (options: Parameters<typeof startRuntime>[0]) {
    const runtime = yield* startRuntime({ plugins: [evmRpc, webhook], ...options })
    const layer = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 100 })
    const { url } = Context.get(yield* Effect.provideContext(Layer.build(layer), runtime), GraphqlServer)
    const ask = (query: string, variables = {}) => Effect.promise(() => graphqlData(url, query, variables))
    return { url, ask, resources: resourcesOf(runtime) }
  },
  Effect.provideService(Metric.MetricRegistry, new Map()),
)

const command = Effect.fnUntraced(function* (...args: ReadonlyArray<string>) {
  const program = yield* launchNode([BIN, ...args], { cwd: tmpdir(), env: {} })
  return { code: yield* program.ended, ...program.output }
})

describe("what waits for confirmations", () => {
  it.live("is told by the API, status and explain, and is neither a backlog nor a fault", () =>
    Effect.gen(function* () {
      // The finalized block is two epochs before the head.
      const node = yield* anvil(["--slots-in-an-epoch", "3"])
      const { url, ask, resources } = yield* serve({
        actions: [Action.make({ name: "credit", on: deposits, confirmations: "finalized", run: () => Effect.void })],
        resources: {
          networks: [networkAt(node.url)],
          sinks: [
            functionSink({ id: "ledger", on: deposits, confirmations: { ethereum: 5n }, deliver: async () => {} }),
          ],
        },
      })
      const pay = (value: bigint) => Effect.promise(() => node.send([{ to: CUSTOMER, value }]))
      yield* Effect.all([Effect.promise(() => node.mine(9)), pay(1n), pay(2n), Effect.promise(() => node.mine(1))])

      const [ofAction, ofSink] = [
        "block 10 to be finalized; the newest finalized block is 6",
        "3 more blocks, for 5 confirmations of block 10",
      ]
      const unconfirmed = [
        { sink: "actions/credit", network: "ethereum", count: 2, waitingFor: ofAction },
        { sink: "ledger", network: "ethereum", count: 2, waitingFor: ofSink },
      ]
      const listed = ask("{ unconfirmed { sink network count waitingFor } }")
      yield* waitFor("both wait", listed, (data) => JSON.stringify(data) === JSON.stringify({ unconfirmed }))

      const { sink, matches } = yield* ask(`{
        sink(id: "ledger") { backlog oldestWaitingAt }
        matches(monitor: "deposits") { edges { node { deliveries { sink state unconfirmed { waitingFor } } } } }
      }`)
      assert.deepStrictEqual(sink, { backlog: 0, oldestWaitingAt: null })
      assert.includeDeepMembers(
        matches.edges.flatMap(({ node }: any) => node.deliveries),
        [
          { sink: "actions", state: "DELIVERED", unconfirmed: null },
          { sink: "actions/credit", state: "WAITING", unconfirmed: { waitingFor: ofAction } },
          { sink: "ledger", state: "WAITING", unconfirmed: { waitingFor: ofSink } },
        ],
      )

      const status = yield* command("status", "--url", url)
      assert.match(status.stdout, new RegExp(`\nactions/credit +ethereum +2 +\\d+ \\w+ +${ofAction}\n`))
      assert.match(status.stdout, new RegExp(`\nledger +ethereum +2 +\\d+ \\w+ +${ofSink}\n`))
      assert.include(status.stdout, "Nothing needs attention.")
      assert.strictEqual(status.code, 0)

      const explained = (yield* command("explain", "deposits", "--block", "10", "--url", url)).stdout
      assert.match(explained, new RegExp(`Unconfirmed at "ledger" for \\d+ \\w+: it waits for ${ofSink}\\.`))
      assert.match(explained, new RegExp(`Unconfirmed at "actions/credit" for \\d+ \\w+: it waits for ${ofAction}\\.`))

      const ledger = { id: "ledger", module: "host:ledger", config: {} }
      yield* resources.putSink({ ...ledger, confirmations: { etherium: 5 } })
      const unknown = "an unknown number of confirmations of block 10; look for the fault confirmations_unknown"
      yield* waitFor("the wait is unknown", listed, (data) => data.unconfirmed[1].waitingFor === unknown)
      yield* resources.putSink({ ...ledger, confirmations: 5 })

      yield* Effect.promise(() => node.mine(6))
      yield* waitFor("nothing waits", listed, (data) => data.unconfirmed.length === 0)
    }),
  )
})

describe("the confirmations of a sink", () => {
  // Nothing is sent to these addresses.
  const network = networkAt("http://127.0.0.1:1")
  const ledger = { id: "ledger", module: "webhook", config: { url: "http://127.0.0.1:1" } }
  const monitor = { id: "deposits", network: "ethereum", selector: deposits.selector, sinks: ["ledger"] }
  const idle = serve({
    startAfter: Effect.never,
    resources: { networks: [network], sinks: [ledger], monitors: [monitor] },
  })
  const PUT = "mutation ($input: SinkInput!) { putSink(input: $input) { confirmations warning } }"
  const validate = validatorOf(seedSchemas([evmRpc, webhook]))

  it.live("are put, exported, applied, audited and removed", () =>
    Effect.gen(function* () {
      const { ask, resources } = yield* idle
      const put = (confirmations: unknown) => ask(PUT, { input: { ...ledger, confirmations } })
      for (const confirmations of [0, 12, "finalized", { ethereum: "safe" }]) {
        assert.deepStrictEqual(yield* put(confirmations), { putSink: { confirmations, warning: null } })
        const seed = { ...(yield* resources.exportSeed("sink", "ledger")).definition, config: ledger.config }
        assert.strictEqual(validate("sink", seed), "")
        for (const [path, text] of Object.entries({ "a.yaml": seedYaml(seed), "a.json": JSON.stringify(seed) })) {
          assert.isNull((yield* put(null)).putSink.confirmations)
          const { changes } = yield* resources.applySeeds([{ kind: "sink", path: `sinks/${path}`, text }])
          assert.deepStrictEqual(changes[0]!.keys, ["confirmations"])
          assert.deepStrictEqual((yield* resources.sinks)[0]!.confirmations as unknown, confirmations)
        }
      }
      const text = seedYaml({ ...ledger, confirmations: { ethereum: "Finalized" } })
      yield* resources.applySeeds([{ kind: "sink", path: "sinks/a.yaml", text }])
      assert.deepStrictEqual((yield* resources.sinks)[0]!.confirmations, { ethereum: "finalized" })
      assert.notProperty(yield* resources.putSink({ ...ledger, confirmations: null }), "confirmations")
      yield* put(7)
      const { auditLog } = yield* ask("{ auditLog(last: 1) { edges { node { before after } } } }")
      assert.deepStrictEqual(auditLog.edges[0].node.after.confirmations, 7)
    }),
  )

  it.live("are refused with the cause of a slip, by the API and by the schema of seeds", () =>
    Effect.gen(function* () {
      const { url } = yield* idle
      const expected = 'expected a number of blocks up to 100000, "safe" or "finalized"'
      const slips: ReadonlyArray<readonly [slip: object, says: string]> = [
        [
          { confirmations: "12" },
          `confirmations: ${expected}; write a number without quotes, and a word in lower case`,
        ],
        [{ confirmations: -1 }, `confirmations: ${expected}`],
        [{ confirmations: 1.5 }, "confirmations: must be an integer"],
        [{ confirmations: {} }, "confirmations: is an empty map"],
        [{ confirmations: { ethereum: "final" } }, `confirmations.ethereum: ${expected}`],
        [{ config: { ...ledger.config, confirmations: 12 } }, "write confirmations beside config"],
      ]
      for (const [slip, says] of slips) {
        const { errors } = yield* Effect.promise(() => graphql(url, PUT, { input: { ...ledger, ...slip } }))
        assert.include(errors[0]?.message, says)
        assert.isNotEmpty(validate("sink", { ...ledger, ...slip }), says)
      }
      const misplaced = { id: "own", deliver: async () => {}, config: { confirmations: 12 } }
      const refusal = yield* Effect.flip(serve({ resources: { sinks: [misplaced as never] } }))
      assert.include(refusal.message, "write confirmations beside config")
    }),
  )

  it.live("change the advice for deposits on a network without confirmations", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(new SimulatedChain().mine(30))
      const networks = [{ ...network, config: { chain_id: 1, urls: [node.url], confirmations: 0 } }]
      const { ask } = yield* serve({ resources: { networks, sinks: [ledger] } })
      const OUTLOOK = `query ($selectors: [JSON!]!) {
        monitorOutlook(network: "ethereum", presets: ["deposits"], selectors: $selectors) { warnings }
      }`
      for (const [confirmations, advice] of [
        [{ base: 12 }, "give the sink or action that credits them its own confirmations"],
        [{ ethereum: 12 }, "only in a sink that waits for confirmations: ledger."],
      ] as const) {
        yield* ask(PUT, { input: { ...ledger, confirmations } })
        assert.include((yield* ask(OUTLOOK, { selectors: [deposits.selector] })).monitorOutlook.warnings.join(), advice)
      }
    }),
  )

  it.live("get a warning from a put, apply and check if their map misspells a network", () =>
    Effect.gen(function* () {
      const { ask, resources } = yield* idle
      const sink = { ...ledger, confirmations: { etherium: 12 } }
      const warns = /no value for the network "ethereum".*"etherium", which does not exist; did you mean "ethereum"/s
      const file = { kind: "sink", path: "sinks/ledger.json", text: JSON.stringify(sink) } as const
      assert.match((yield* resources.applySeeds([file], { dryRun: true })).warnings.join(), warns)
      assert.match((yield* ask(PUT, { input: { ...sink, validateOnly: true } })).putSink.warning, warns)

      const folder = yield* temporaryFolder
      const files = { "networks/a.json": network, "sinks/a.json": sink, "monitors/a.json": monitor }
      yield* writeFiles(join(folder, "seeds"), files)
      const { code, stdout, stderr } = yield* command("check", "--strict", join(folder, "seeds"))
      assert.match((stdout + stderr).replaceAll("\\", ""), warns)
      assert.strictEqual(code, 1)
    }),
  )
})
