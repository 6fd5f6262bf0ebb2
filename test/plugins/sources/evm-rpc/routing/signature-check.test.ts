import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { noTimestamps } from "../../../../../server/devnet/simulated/faults/shapes.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer, transfer721 } from "../../../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../../../server/devnet/simulated/view.ts"
import { created, CREATED } from "../../../../support/factory.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { quick } from "../driver.ts"
import { ofChildren } from "./factories/children.ts"

const UNINDEXED = TRANSFER.replaceAll(" indexed", "")
const at = (token: number, event: unknown) => ({ kind: "event", address: addressOf(token), event })
const monitorOf = (id: string, selector: unknown) => ({ id, network: "net", selector, sinks: [] })

const watch = Effect.fnUntraced(function* (...monitors: ReadonlyArray<object>) {
  const chain = new SimulatedChain()
  const node = yield* simulatedNode(chain)
  const networks = [{ id: "net", module: "evm-rpc", config: { ...quick, url: node.url } }]
  const runtime = yield* startRuntime({ plugins: [evmRpc], resources: { networks, monitors } })
  const resources = resourcesOf(runtime)
  const errorsAfter = Effect.fnUntraced(function* (...logs: ReadonlyArray<LogSpec>) {
    yield* waitForCheckpoint(runtime, "net", chain.mine(1, logs).head.number)
    const views = yield* resources.monitors
    return Object.fromEntries(views.flatMap(({ id, error }) => (error === null ? [] : [[id, error] as const])))
  })
  return { node, resources, errorsAfter }
})

describe("the error of a monitor", () => {
  it.live("shows the signatures that would fit when none of its logs decodes", () =>
    Effect.gen(function* () {
      const { errorsAfter, resources } = yield* watch(
        monitorOf("few", at(1, UNINDEXED)),
        monitorOf("many", at(1, TRANSFER.replace("value", "indexed value"))),
        monitorOf("misplaced", at(1, "event Transfer(address from, address indexed to, uint256 indexed value)")),
        monitorOf("one-of-two", { kind: "event", event: [CREATED, UNINDEXED] }),
        monitorOf("factory", ofChildren({ event: CREATED.replaceAll(" indexed", ""), start: 1 })),
        monitorOf("elsewhere", at(2, UNINDEXED)),
        monitorOf("right", at(1, TRANSFER)),
      )
      const { factory, ...errors } = yield* errorsAfter(created(7), transfer(1, 2, 3, 2n ** 200n))
      assert.include(factory, CREATED)
      assert.hasAllKeys(errors, ["few", "many", "misplaced", "one-of-two"])
      for (const error of Object.values(errors)) assert.include(error, `would fit: ${TRANSFER}`)
      assert.include(errors["few"], "list both forms")
      assert.include(errors["misplaced"], "a monitor for each form")

      const refused = yield* Effect.flip(resources.testMonitor(monitorOf("new", at(1, UNINDEXED)), 1))
      assert.include(refused.message, TRANSFER)

      yield* resources.putMonitor(monitorOf("few", at(1, TRANSFER)))
      assert.hasAllKeys(yield* errorsAfter(), ["factory", "many", "misplaced", "one-of-two"])
    }),
  )

  it.live("clears for good when a log decodes, and ERC-721 logs are none for a monitor of all ERC-20 tokens", () =>
    Effect.gen(function* () {
      const { errorsAfter, resources } = yield* watch(
        monitorOf("one", at(1, TRANSFER)),
        monitorOf("any", { kind: "event", event: TRANSFER }),
      )
      assert.hasAllKeys(yield* errorsAfter(transfer721(1, 2, 3, 4)), ["one"])
      assert.isEmpty(yield* errorsAfter(transfer(1, 2, 3, 4)))
      yield* resources.putMonitor(monitorOf("another", at(2, TRANSFER)))
      assert.isEmpty(yield* errorsAfter(transfer721(1, 2, 3, 4)))
      const warned = (yield* resources.monitors).filter(({ warning }) => warning?.includes("do not decode"))
      assert.deepStrictEqual(
        warned.map(({ id }) => id),
        ["one"],
      )
    }),
  )

  it.live("keeps the block of a named contract's log that lacks its data, but not that of a stranger's", () =>
    Effect.gen(function* () {
      const { errorsAfter } = yield* watch(
        monitorOf("one", at(1, TRANSFER)),
        monitorOf("any", { kind: "event", event: TRANSFER }),
      )
      assert.isEmpty(yield* errorsAfter(transfer(1, 2, 3, 4), { ...transfer(9, 2, 3, 4), data: "0x" }))
      yield* errorsAfter({ ...transfer(1, 2, 3, 4), data: "0x" })
      const errors = yield* errorsAfter(transfer(1, 2, 3, 4))
      assert.hasAllKeys(errors, ["one"])
      assert.match(errors["one"]!, / 2 .*the data has 0 bytes/)
    }),
  )

  it.live("names the member of a list or the contract of a factory whose logs do not decode, although others do", () =>
    Effect.gen(function* () {
      const { errorsAfter, resources } = yield* watch(monitorOf("children", ofChildren({ start: 1 })))
      yield* errorsAfter(created(7), created(8))
      yield* resources.putList({ id: "tokens", values: [addressOf(7), addressOf(8)] })
      yield* resources.putMonitor(monitorOf("listed", { kind: "event", address: { list: "tokens" }, event: TRANSFER }))
      assert.isEmpty(yield* errorsAfter(transfer(7, 2, 3, 4), transfer721(9, 2, 3, 4)))
      const errors = yield* errorsAfter(transfer721(8, 2, 3, 4), transfer(7, 2, 3, 4))
      assert.hasAllKeys(errors, ["children", "listed"])
      for (const error of Object.values(errors)) assert.include(error.toLowerCase(), addressOf(8))
    }),
  )

  it.live("says that its gate cannot judge a log without a timestamp", () =>
    Effect.gen(function* () {
      const plain = monitorOf("plain", at(1, TRANSFER))
      const { errorsAfter, node } = yield* watch(plain, {
        ...plain,
        id: "gated",
        gate: { type: "max_once", windowMs: 1000 },
      })
      node.misbehave(noTimestamps())
      assert.deepStrictEqual(yield* errorsAfter(transfer(1, 2, 3, 4)), { gated: "gate: the event has no time" })
    }),
  )
})
