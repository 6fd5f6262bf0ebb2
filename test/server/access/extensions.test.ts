import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import evmRpc, { evmFunction } from "../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"
import { serveScopes, transports } from "./support.ts"

const signature = "function risk(address who) returns (uint256)"
const monitor = (id: string, read: object, selector: object = { kind: "event", event: TRANSFER }) => ({
  id,
  network: "n",
  sinks: [],
  selector: { ...selector, reads: { x: read } },
})
const risk = (who: string) => ({ plugin: "risk", args: [who] })
const CHOSEN = addressOf(666)
const TRIALS = [
  "query ($input: MonitorInput!) { testMonitor(input: $input, block: 1) { id } }",
  "subscription ($input: MonitorInput!) { backtest(input: $input, from: 1) { scanned } }",
]

it.live("only an admin chooses the arguments of a function", () =>
  Effect.gen(function* () {
    const node = yield* simulatedNode(new SimulatedChain().mine(1, [transfer(1, 2, 3, 4)]))
    const asked: Array<string> = []
    const runtime = yield* startRuntime({
      plugins: [
        evmRpc,
        evmFunction({ signature, run: async ([who]) => BigInt(asked.push(who.toLowerCase())) }),
        evmFunction({ signature: "function one() returns (uint256)", run: async () => 1n }),
        evmFunction({
          signature: "function keyed() returns (bool)",
          secrets: { key: "env:NO_KEY" },
          run: async () => true,
        }),
      ],
      resources: {
        networks: [{ id: "n", module: "evm-rpc", config: { chain_id: 1, url: node.url, confirmations: 0 } }],
        lists: ["sampled", "deposits"].map((id) => ({ id, values: [addressOf(3)] })),
        monitors: [
          monitor("each", risk("$key"), { kind: "state", each: { list: "sampled" } }),
          monitor("paid", risk("$args.from"), { kind: "event", event: TRANSFER, args: { to: { list: "deposits" } } }),
        ],
      },
    })
    const keyless = yield* Effect.flip(resourcesOf(runtime).putMonitor(monitor("new", { plugin: "keyed" })))
    assert.include(keyless.message, 'selector.reads.x.plugin: the plugin "keyed" lacks its secret env:NO_KEY')
    const url = yield* Effect.provide(serveScopes, runtime)
    const send = (query: string, input?: object, scope = "operate") =>
      transports.sse(url, `${scope}-token`, { query, variables: { input } })
    const allows = async (...args: Parameters<typeof send>) => assert.deepEqual((await send(...args)).errors ?? [], [])
    const forbids = async (...args: Parameters<typeof send>) =>
      assert.equal((await send(...args)).errors?.[0].extensions.code, "FORBIDDEN", args[0])

    yield* Effect.promise(async () => {
      const { data } = await send("{ plugins { name kind extends signature } }")
      assert.deepInclude(data.plugins, { name: "risk", kind: "extension", extends: "evm-rpc", signature })
      for (const query of TRIALS) {
        for (const read of [risk(CHOSEN), risk("$args.to"), { plugin: "later", args: [CHOSEN] }])
          await forbids(query, monitor("paid", read))
        await allows(query, monitor("new", { plugin: "one" }))
      }
      await allows('subscription { backtest(monitor: "paid", from: 1) { scanned } }')
      await allows('{ explain(monitor: "paid", block: 1) { verdict } }')
      await allows(`mutation { changeList(id: "deposits", add: ["${CHOSEN}"]) { id } }`)
      await allows(`mutation { changeList(id: "sampled", remove: ["${addressOf(3)}"]) { id } }`)
      await forbids(`mutation { changeList(id: "sampled", add: ["${CHOSEN}"]) { id } }`)
      await forbids(`mutation { putList(input: { id: "sampled", values: ["${CHOSEN}"] }) { id } }`)
      await forbids(
        `mutation { changeList(id: "deposits", remove: ["${CHOSEN}"], moveTo: "sampled", afterHead: true) { id } }`,
      )
      assert.notInclude(asked, CHOSEN)
      for (const query of TRIALS) await allows(query, monitor("new", risk(CHOSEN)), "admin")
      assert.include(asked, CHOSEN)
    })
  }),
)
