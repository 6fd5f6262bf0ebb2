import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { namedRangeLimit } from "../../../../../../server/devnet/simulated/faults/capacity.ts"
import { bloomOf } from "../../../../../../server/devnet/simulated/bloom.ts"
import { onBlocks } from "../../../../../../server/devnet/simulated/faults/answers.ts"
import { hidesOnce } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { answer } from "../../../../../../server/devnet/simulated/methods.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { type Driven, idOf } from "../../driver.ts"
import { live } from "../../live.ts"
import { monitor, watch } from "../../reading/details/watch.ts"
import { EVENTS, type Following, following, SAMPLES } from "./following.ts"

const watched = transfer(1, 2, 3, 4)

const fastChain = (trust_logs: boolean, more: Partial<Following> = {}) =>
  following({
    blockMs: 250,
    logs: (block) => (block % 7 === 0 ? [transfer(99, 2, 3, 4), watched] : []),
    ...more,
    config: { poll_interval_ms: 10_000, trust_logs, ...more.config },
    faults: [namedRangeLimit(10), ...(more.faults ?? [])],
  })

const blocksOf = ({ events }: Driven) => events.map(({ cursor }) => cursor.primary)

describe("trust_logs", () => {
  live(
    "gives the same events and samples, with the same times and ids, also if logs have no timestamps",
    Effect.gen(function* () {
      const [checked, trusted] = yield* Effect.forEach(
        [false, true],
        Effect.fnUntraced(function* (trusts) {
          const { node, pass, driven } = yield* fastChain(trusts, { interests: [EVENTS, SAMPLES] })
          node.blockTimestamps = false
          yield* pass(95_000)
          return driven.events
            .filter(({ cursor }) => cursor.primary <= 400)
            .map((event) => {
              const { selector } = event.interests[0] === EVENTS.id ? EVENTS : SAMPLES
              return [event.interests, event.cursor, event.time, idOf(selector, event)]
            })
        }),
      )
      assert.lengthOf(checked!, 43 + 3)
      assert.deepStrictEqual(trusted, checked)
    }),
  )

  for (const confirmations of [0, 3])
    live(
      `notices a reorg inside a range, with ${confirmations} confirmations`,
      Effect.gen(function* () {
        const { chain, pass, driven } = yield* fastChain(true, { config: { confirmations } })
        yield* pass(35_000)
        const kept = driven.upTo - 12
        chain.reorg(chain.head.number - kept)
        yield* pass(12_000)
        assert.strictEqual(driven.outcome?._tag, "Invalidated")
        // No event of a block that is still canonical is retracted.
        const { from } = driven.outcome as { readonly from: { readonly primary: number } }
        assert.strictEqual(from.primary, kept - (kept % 7))
      }),
    )

  live(
    "takes no logs from a machine on another fork",
    Effect.gen(function* () {
      const { chain, node, pass, driven } = yield* fastChain(true, { logs: () => [] })
      yield* pass(25_000)
      const next = chain.head.number + 1
      chain.mine(30, (block) => (block === next + 5 ? [watched] : []))
      const other = yield* simulatedNode(chain.fork())
      chain.reorg(30, { logs: (block) => (block === next + 6 ? [watched] : []) })
      let lies = 0
      node.fault = (method, params) =>
        method === "eth_getLogs" && Number(params[0].toBlock) >= next + 5 && lies++ === 0
          ? answer(other, method, params)
          : undefined
      yield* pass(20_000)
      assert.deepStrictEqual(blocksOf(driven), [next + 6])
    }),
  )

  live(
    "lets an absence fire in its exact block inside a range, and retracts it with that block",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(2, [watched])
      const node = yield* simulatedNode(chain)
      const silent = { ...monitor("silent", EVENTS.selector), gate: { type: "absence", window: "2m" } }
      const { events, reach } = yield* watch({ url: node.url, trust_logs: true }, [silent])
      const firesIn13 = Effect.gen(function* () {
        const hashes = () => events("silent").map(({ block }) => block.hash)
        yield* waitUntil("it fires on this fork", () => hashes().includes(chain.at(13)!.hash))
        assert.lengthOf(hashes(), 1)
      })
      yield* reach(2)
      const asked: Array<number> = []
      node.fault = (method, [block]) => void (method === "eth_getBlockByNumber" && asked.push(Number(block)))
      chain.mine(50)
      yield* firesIn13
      assert.notInclude(asked, 35)
      chain.reorg(41, { length: 42 })
      yield* firesIn13
    }),
  )

  live(
    "reads the blocks for a monitor that needs them",
    Effect.gen(function* () {
      const { pass, driven } = yield* fastChain(true, { interests: [{ id: "blocks", selector: { kind: "block" } }] })
      yield* pass(25_000)
      assert.isAbove(driven.upTo, 150)
      assert.lengthOf(driven.events, driven.upTo - 100)
    }),
  )

  for (const trusts of [false, true])
    live(
      trusts ? "finds omitted logs if the newest blocks lack theirs too" : "is off, and so every omitted log is found",
      Effect.gen(function* () {
        const faults = [hidesOnce((block) => block > 100)]
        const { pass, driven } = yield* fastChain(trusts, { faults, logs: () => [watched] })
        yield* pass(35_000)
        const all = Array.from({ length: driven.upTo - 99 }, (_, i) => 100 + i)
        assert.isAbove(all.length, 100)
        assert.deepStrictEqual(blocksOf(driven), all)
      }),
    )

  const payments = { ...EVENTS, selector: { ...EVENTS.selector, include: ["payment"] } } as const
  for (const [state, trust_logs, interest] of [
    ["is off", false, EVENTS],
    ["does not apply to payments", true, payments],
  ] as const)
    live(
      `${state}, and so a log outside the bloom is found although a machine that lacks its block answers []`,
      Effect.gen(function* () {
        const logsBloom = bloomOf([transfer(99, 2, 3, 4).address])
        const { chain, node, pass, driven } = yield* following({
          blockMs: 12_000,
          config: { poll_interval_ms: 12_000, trust_logs },
          interests: [interest],
          faults: [{ name: "bloom", says: "lacks a log", answer: onBlocks((block) => ({ ...block, logsBloom })) }],
          logs: (block) => (block === 110 ? [watched] : []),
        })
        yield* pass(60_000)
        const hashOf = () => chain.at(110)?.hash
        let [lacksLogs, lacksHeader] = [true, true]
        node.fault = (method, [param]) => {
          if (method === "eth_getLogs" && lacksLogs && hashOf() !== undefined && param.blockHash === hashOf()) {
            lacksLogs = false
            return { result: [] }
          }
          if (method !== "eth_getBlockByNumber" || Number(param) !== 110 || !lacksHeader) return undefined
          lacksHeader = false
          return { result: null }
        }
        yield* pass(120_000)
        assert.isFalse(lacksLogs)
        assert.deepStrictEqual(blocksOf(driven), [110])
      }),
    )
})
