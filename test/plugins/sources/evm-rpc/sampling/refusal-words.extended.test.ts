import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { Egress } from "../../../../../core/plugin/index.ts"
import { resolveEndpoints } from "../../../../../plugins/shared/json-rpc/index.ts"
import { readState } from "../../../../../plugins/sources/evm-rpc/reading/state/reader.ts"
import { makeClients } from "../../../../../plugins/sources/evm-rpc/rpc/client.ts"
import { makeNodes } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { stateRequest } from "../../../../../plugins/sources/evm-rpc/selectors/reads/request.ts"
import type { MethodAnswer } from "../../../../../server/devnet/simulated/methods.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { asksForState, blockIndexOf } from "../../../../../server/devnet/simulated/state.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { makeSource, quick } from "../driver.ts"
import { live } from "../live.ts"
import { countingChain } from "./watch.ts"

const error = (code: number, message: string): MethodAnswer => ({ error: { code, message } })

/** A node of 200 blocks whose answers to reads of state are replaced, where `replace` gives one. */
const nodeThat = Effect.fnUntraced(function* (replace: (method: string, block: any) => MethodAnswer | undefined) {
  const chain = countingChain().mine(200)
  const node = yield* simulatedNode(chain)
  node.fault = (method, params) => {
    if (asksForState(method, params)) return replace(method, params[blockIndexOf(method)])
    return method === "eth_getCode" ? { result: "0x6001" } : undefined
  }
  const endpoints = yield* resolveEndpoints({ url: node.url })
  const nodes = yield* makeNodes(makeClients(yield* Egress, endpoints.nodes, undefined), 1, 1000)
  return { chain, node, nodes }
})

const view = stateRequest("view", addressOf(1), "0x01e1d114")
const balance = stateRequest("balance", addressOf(1), "")
const GANACHE = error(-32_700, 'Cannot wrap a "object" as a json-rpc type')

describe("a node that takes no block hash in a read of state", () => {
  live(
    "is asked by number at the first read, if it refuses as Ganache does",
    Effect.gen(function* () {
      const { chain, nodes } = yield* nodeThat((_, block) => (block?.blockHash ? GANACHE : undefined))
      const { answers } = yield* readState(nodes, chain.head, [view])
      assert.strictEqual(Number(answers.get(view.key)), 1200)
    }),
  )

  for (const [name, refusal] of [
    ["as Ganache does", GANACHE],
    ["in unknown words", error(-32_000, "no")],
    ["with an internal error", error(-32_603, "Internal error")],
  ] as const)
    live(
      `can be inspected by a new source, if it refuses ${name}`,
      Effect.gen(function* () {
        const { node } = yield* nodeThat((_, block) => (block?.blockHash ? refusal : undefined))
        const source = yield* makeSource({ ...quick, url: node.url, abi_services: false })
        const { address } = yield* source.inspect!(addressOf(1), { brief: true })
        assert.strictEqual(address, addressOf(1))
      }),
    )
})

describe("the state of an old block", () => {
  for (const [client, replace] of [
    ["Nitro", () => error(-32_000, "state recreation l2 gas depth limit exceeded")],
    ["ZKsync", () => error(-32_602, "Block with such an ID doesn't exist yet")],
    ["Besu", (method: string) => (method === "eth_call" ? error(-32_603, "Internal error") : { result: null })],
  ] as const)
    live(
      `is known to be gone at ${client}`,
      Effect.gen(function* () {
        const { chain, nodes } = yield* nodeThat(replace)
        for (const request of [view, balance]) {
          const { unread } = yield* readState(nodes, chain.at(10)!, [request])
          assert.isTrue(unread.get(request.key)?.isGone, request.kind)
        }
      }),
    )

  live(
    "is not given up for an internal error alone",
    Effect.gen(function* () {
      const { chain, nodes } = yield* nodeThat(() => error(-32_603, "Internal error"))
      const { unread } = yield* readState(nodes, chain.at(10)!, [view])
      assert.include(unread.get(view.key), { isGone: false, isTemporary: true })
    }),
  )
})
