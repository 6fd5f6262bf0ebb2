/* Transactions that a chain makes itself, in the forms that the sources of its nodes give them. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import type { Selector } from "../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { ZERO_ADDRESS } from "../../../../../plugins/sources/evm-rpc/wire/values.ts"
import { bloomOf } from "../../../../../server/devnet/simulated/bloom.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import { onBlocks, onObjects } from "../../../../../server/devnet/simulated/faults/answers.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { drive, makeSource, positions, quick, watching } from "../driver.ts"
import { live } from "../live.ts"
import { places, scanned } from "../selectors/scanning.ts"

const COIN: Selector = { kind: "native_transfer", depth: "any" }
const TOKENS: Selector = { kind: "event", event: TRANSFER }

const warningsOf = (chain_id: number, selector: Selector, isDerived = false): string => {
  const config = Schema.decodeUnknownSync(evmRpc.config)({ url: "http://127.0.0.1:1", chain_id })
  return evmRpc.warnings!(selector, config, { id: "deposits", predicate: null, isDerived }).join()
}

describe("the transaction of gas refunds that ends a block of the OP Stack", () => {
  /** op-reth sends it without the key `to`. It never reaches the EVM, so its trace is an empty frame. */
  const asRefunds: NodeFault = {
    name: "refunds",
    says: "shows a transaction of the zero address as one of type 0x7d",
    answer: onObjects((one) => {
      if (one["from"] !== ZERO_ADDRESS || !("input" in one)) return one
      if (!("hash" in one)) return { from: ZERO_ADDRESS, gas: "0x0", gasUsed: "0x0", input: "0x", type: "" }
      const { hash, from, blockHash, blockNumber, transactionIndex } = one
      const own = { type: "0x7d", gas: "0x0", value: "0x0", input: "0xc60101c3c20107" }
      return { hash, from, blockHash, blockNumber, transactionIndex, ...own }
    }),
  }

  live(
    "creates no contract, and hides no payment",
    Effect.gen(function* () {
      const creation = { to: null, creates: addressOf(7) }
      const paying = { to: addressOf(1), calls: [{ to: addressOf(2), value: 5 }] }
      const refunds = { from: ZERO_ADDRESS, to: ZERO_ADDRESS }
      const node = yield* simulatedNode(new SimulatedChain().mine(1, [], [creation, paying, refunds]))
      node.misbehave(asRefunds)
      assert.deepStrictEqual(places(yield* scanned(node, { kind: "transaction", creation: true }, 1, 1)), ["1:1"])
      const calls = yield* scanned(node, { kind: "transaction", creation: false }, 1, 1)
      assert.deepStrictEqual(
        calls.map((event) => event.fields()["to"]),
        [addressOf(1), ZERO_ADDRESS],
      )
      assert.deepStrictEqual(
        (yield* scanned(node, COIN, 1, 1)).map((event) => event.fields()["value"]),
        [5n],
      )
    }),
  )
})

describe("a transfer from HyperCore", () => {
  const HYPEREVM = 999

  it("causes a warning on monitors of the coin and of tokens, because most nodes hide it", () => {
    const abi = [{ type: "event", name: "Paused", inputs: [] }]
    for (const selector of [COIN, { ...COIN, depth: "transaction" }, TOKENS] as const)
      assert.match(warningsOf(HYPEREVM, selector), /HyperCore.*nanoreth/)
    assert.isEmpty(warningsOf(HYPEREVM, { kind: "event", abi }))
    assert.isEmpty(warningsOf(HYPEREVM, { kind: "block" }))
    assert.isEmpty(warningsOf(HYPEREVM, TOKENS, true))
    assert.isEmpty(warningsOf(1, TOKENS))
  })

  live(
    "is found at a node that shows it, although no bloom has its log",
    Effect.gen(function* () {
      const [system, ordinary] = [transfer(1, 0x20, 2, 5), transfer(3, 4, 5, 6)]
      const chain = new SimulatedChain({ chainId: HYPEREVM }).mine(1, [system]).mine(1, [system, ordinary])
      const node = yield* simulatedNode(chain)
      node.misbehave({
        name: "nanoreth",
        says: "leaves the logs of system transactions out of blooms",
        answer: onBlocks((block) => ({
          ...block,
          logsBloom: bloomOf(block["number"] === "0x2" ? [ordinary.address, ...ordinary.topics] : []),
        })),
      })
      const source = yield* makeSource({ ...quick, chain_id: HYPEREVM, url: node.url })
      const { driven } = yield* drive(source, { interests: watching({ ...TOKENS, address: system.address }) })
      yield* waitUntil("the head is reached", () => driven.upTo === 2)
      assert.deepStrictEqual(positions(driven.events), ["1:0", "2:0"])
    }),
  )
})

it("AVAX that is imported from another chain of Avalanche causes a warning, because no transaction shows it", () => {
  for (const chainId of [43_114, 43_113]) assert.match(warningsOf(chainId, COIN), /AVAX that is imported/)
  assert.isEmpty(warningsOf(43_114, TOKENS))
})
