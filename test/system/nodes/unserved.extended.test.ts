import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Feed } from "../../../core/index.ts"
import type { NodeFault } from "../../../server/devnet/simulated/fault.ts"
import { needsAddress, noLogs } from "../../../server/devnet/simulated/faults/missing-logs.ts"
import { lacksMethod } from "../../../server/devnet/simulated/faults/transport.ts"
import { addressOf, TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { networkNow, resourcesOf } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool, MONITOR, NETWORK, scenario } from "./scenario.ts"
import { PAYMENTS, type Traffic, TRANSFERS } from "./traffic.ts"

const noBlockReceipts = lacksMethod("eth_getBlockReceipts")

const noFullBlocks: NodeFault = {
  name: "no-full-blocks",
  says: "refuses blocks with their transactions",
  answer: ({ method, params }, _, given) =>
    method.startsWith("eth_getBlockBy") && params[1] === true
      ? { error: { code: -32000, message: "upgrade to get transaction details" } }
      : given(),
}

const OF_ANY_TOKEN: Traffic = {
  ...TRANSFERS,
  selector: { kind: "event", event: TRANSFER, args: { to: addressOf(3) } },
  logs: (block, fork) => [
    { ...TRANSFERS.logs!(block, fork)[0]!, topics: [`0x${"ab".repeat(32)}`] },
    ...TRANSFERS.logs!(block, fork).slice(1),
  ],
}

const OF_ONE_CONTRACT = { kind: "event", address: addressOf(99), event: "*" }

/** `other` is a selector that the node serves. */
const CASES = [
  {
    what: "logs and block receipts",
    traffic: TRANSFERS,
    faults: [noLogs(), noBlockReceipts],
    other: { kind: "block" },
  },
  {
    what: "open filters and block receipts",
    traffic: OF_ANY_TOKEN,
    faults: [needsAddress(), noBlockReceipts],
    other: OF_ONE_CONTRACT,
  },
  { what: "full blocks", traffic: PAYMENTS, faults: [noFullBlocks], other: { kind: "block" } },
  {
    what: "all receipts",
    traffic: PAYMENTS,
    faults: [noBlockReceipts, lacksMethod("eth_getTransactionReceipt")],
    other: { kind: "block" },
  },
]

describe.concurrent.each(CASES)("a node that refuses $what", ({ traffic, faults, other }) => {
  it.live("holds up only the monitors that need them, and those catch up from a node that is added", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(2, { traffic })
      const [limited, capable] = [pool.nodes[0]!, pool.nodes[1]!]
      limited.misbehave(...faults)
      pool.config["urls"] = [limited.url]
      const runtime = yield* pool.start
      const resources = resourcesOf(runtime)
      yield* resources.putMonitor({ id: "other", network: NETWORK, selector: other, sinks: [] })
      yield* waitForCheckpoint(runtime, NETWORK, 100)
      pool.reorganise(2, 8)
      yield* waitForCheckpoint(runtime, NETWORK, 106)
      const failing = Effect.map(resources.monitors, (all) => all.filter(({ error }) => error !== null))
      const [blind, ...rest] = yield* failing
      assert.include(blind, { id: MONITOR })
      assert.match(blind!.error!, /blocks from 1 to 106 were skipped: no node/)
      assert.isEmpty(rest)
      assert.isNull((yield* networkNow(runtime, NETWORK)).error)
      assert.isBelow(limited.count("eth_getLogs") + limited.count("eth_getBlockReceipts"), 400)

      const config = { ...pool.config, urls: [limited.url, capable.url] }
      yield* resources.putNetwork({ id: NETWORK, module: "evm-rpc", config })
      pool.mine(2)
      yield* pool.caughtUp(runtime)
      yield* waitFor("no monitor has an error", failing, ({ length }) => length === 0)
    }),
  )
})

it.live("a monitor that no node served fires no absence, and catches up when its node serves it again", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(1, { blocks: 4 })
    const runtime = yield* pool.start
    const resources = resourcesOf(runtime)
    const common = { network: NETWORK, sinks: [] }
    yield* resources.putMonitor({ ...common, id: "other", selector: { kind: "block" }, predicate: "block.number < 0" })
    yield* resources.putMonitor({
      ...common,
      id: "silent",
      selector: TRANSFERS.selector,
      gate: { type: "absence", window: "1m" },
    })
    pool.mine(4)
    yield* pool.caughtUp(runtime)
    const repair = pool.nodes[0]!.misbehave(noLogs(), noBlockReceipts)
    pool.mine(20)
    yield* waitForCheckpoint(runtime, NETWORK, 28)
    repair()
    const isWell = Effect.gen(function* () {
      yield* Effect.sleep(100)
      pool.mine(1)
      return (yield* resources.monitors).every(({ error }) => error === null)
    })
    yield* waitFor("no monitor has an error", isWell, Boolean)
    yield* pool.caughtUp(runtime)
    const { items } = yield* Context.get(runtime, Feed).matches({ first: 500, after: null })
    assert.isEmpty(items.filter(({ match }) => match.monitor === "silent"))
  }),
)

scenario("a node that serves none of the monitors", {
  fault: () => [noLogs(), noBlockReceipts],
  lineups: ["alone"],
  aloneStops: { before: 1, error: /eth_getBlockReceipts either; add a node/ },
})

scenario("a node that has only the receipts of whole blocks", {
  traffic: PAYMENTS,
  blocks: 8,
  fault: () => lacksMethod("eth_getTransactionReceipt"),
  lineups: ["alone"],
})
