import { assert, describe } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { answer } from "../../../../../server/devnet/simulated/methods.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { created, CREATED, FACTORY } from "../../../../support/factory.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { live } from "../live.ts"
import { monitor, watch } from "../reading/details/watch.ts"
import { assetsOf, countingChain } from "../sampling/watch.ts"

const TRANSFERS = { kind: "event", event: TRANSFER, address: addressOf(1) }
const PAYMENTS = { ...TRANSFERS, include: ["payment"] }

/** Transfers in one transaction. */
const paying = (...values: ReadonlyArray<number>) =>
  values.map((value) => Object.assign(transfer(1, 2, 3, value), { transaction: 0 }))

type Watching = Effect.Success<ReturnType<typeof watch>>

/** Waits for a monitor's matches, and compares their payment ids with those that a backtest finds in block 1. */
const expectPayments = Effect.fnUntraced(function* ({ resources, matches }: Watching, id: string, count: number) {
  yield* waitUntil(`${count} matches arrive`, () => matches(id).length >= count)
  const items = yield* Stream.runCollect(resources.backtest(monitor("other", PAYMENTS), { from: 1, to: 1 }))
  const onChain = items.flatMap((item: any) => item.match?.event.payment.id ?? [])
  assert.strictEqual(new Set(onChain).size, count)
  assert.sameMembers(
    matches(id).map(({ payment_id }) => payment_id),
    onChain,
  )
  for (const { event, payment_id } of matches(id)) assert.strictEqual(event.payment.id, payment_id)
})

describe.each([
  { omitted: [0], shift: 0 },
  { omitted: [0, 2], shift: 0 },
  { omitted: [1], shift: 2 },
])("a node omits the logs $omitted of four equal ones, and adds $shift to each index", ({ omitted, shift }) => {
  for (const repair of ["the audit", "a recheck", "a backfill"])
    live(
      `${repair} gives each payment its own id`,
      Effect.gen(function* () {
        const chain = new SimulatedChain().mine(1, paying(7, 7, 7, 7))
        const node = yield* simulatedNode(chain)
        node.fault = (method, params) => {
          if (method !== "eth_getLogs") return undefined
          const { result } = answer(node, method, params) as { result: ReadonlyArray<any> }
          const kept = structuredClone(result).filter(({ logIndex }) => !omitted.includes(Number(logIndex)))
          for (const log of kept) log.logIndex = `0x${Number(log.logIndex) + shift}`
          return { result: kept }
        }
        const config = { url: node.url, ...(repair !== "the audit" && { audit: false }) }
        const watching = yield* watch(config, [monitor("deposits", PAYMENTS)])
        const { resources, reach, matches } = watching
        yield* reach(1)
        assert.lengthOf(matches("deposits"), 4 - omitted.length)
        node.fault = () => undefined
        yield* reach(chain.mine(10).head.number)
        if (repair === "a recheck") yield* resources.recheckNetwork("mainnet", { from: 1 })
        if (repair === "a backfill") yield* resources.backfillMonitor("deposits", { from: 1, to: 1, sinks: ["alerts"] })
        yield* expectPayments(watching, "deposits", 4)
      }),
    )
})

for (const [when, selector] of Object.entries({ before: PAYMENTS, while: TRANSFERS }))
  live(
    `events have their payments if the field is included ${when} they wait for a read`,
    Effect.gen(function* () {
      const chain = countingChain()
      const node = yield* simulatedNode(chain)
      const reads = { x: assetsOf(addressOf(0)) }
      node.fault = (method) =>
        method === "eth_call" ? { error: { code: -32603, message: "internal error" } } : undefined
      const watching = yield* watch({ url: node.url }, [
        monitor("plain", TRANSFERS),
        monitor("slow", { ...selector, reads }),
      ])
      yield* watching.reach(chain.mine(1, paying(7, 7)).head.number)
      assert.isEmpty(watching.matches("slow"))
      yield* watching.resources.releaseHold()
      yield* watching.resources.putMonitor(monitor("slow", { ...PAYMENTS, reads }))
      node.fault = () => undefined
      yield* expectPayments(watching, "slow", 2)
    }),
  )

live(
  "the tokens of a listed factory have payments",
  Effect.gen(function* () {
    const chain = new SimulatedChain()
    const watching = yield* watch({ url: (yield* simulatedNode(chain)).url }, [])
    const factory = { address: { list: "factories" }, event: CREATED, param: "pool", start: 1 }
    yield* watching.resources.releaseHold()
    yield* watching.resources.putList({ id: "factories", values: [FACTORY] })
    yield* watching.resources.putMonitor(monitor("children", { ...PAYMENTS, address: { factory } }))
    chain.mine(1, [created(1), ...paying(7, 7)])
    yield* expectPayments(watching, "children", 2)
  }),
)

live(
  "predicates, templates and explain read the payment, and other monitors do not get it",
  Effect.gen(function* () {
    const node = yield* simulatedNode(new SimulatedChain().mine(1, paying(0, 3, 7)))
    const large = monitor("large", PAYMENTS, `has(payment) && payment.amount > 5 && payment.asset == '${addressOf(1)}'`)
    const { resources, reach, matches, deadReasons } = yield* watch({ url: node.url }, [
      { ...large, message: "{{ event.payment.amount }} on {{ event.payment.chain }}" },
      monitor("all", PAYMENTS),
      monitor("plain", TRANSFERS),
    ])
    yield* reach(1)
    const textsOf = (id: string) =>
      Effect.forEach(matches(id), (one) => Effect.map(resources.message(one), ({ text }) => text))
    assert.deepStrictEqual(yield* textsOf("large"), ["7 on eip155:1"])
    assert.deepStrictEqual(yield* textsOf("all"), yield* textsOf("plain"))
    assert.deepStrictEqual(
      matches("all").map((match) => "payment_id" in match),
      [false, true, true],
    )
    assert.notInclude(JSON.stringify(matches("plain")), "payment")
    assert.isEmpty(yield* deadReasons)
    const explained = yield* resources.explain("large", { block: 1 })
    assert.match(explained[1]!.text, /payment\.amount.*\b3\b/)
    const refused = yield* Effect.flip(resources.putMonitor({ ...large, selector: TRANSFERS }))
    assert.include(refused.message, 'add "include": ["payment"]')
  }),
)

for (const chainId of [42_220, 137])
  live(
    `on chain ${chainId}, the advice to add a monitor names payment, and events that never pay have a warning`,
    Effect.gen(function* () {
      const node = yield* simulatedNode(new SimulatedChain({ chainId }))
      const { resources } = yield* watch({ url: node.url, chain_id: chainId }, [
        monitor("coin", { kind: "native_transfer", depth: "any" }),
        monitor("nfts", { ...PAYMENTS, event: TRANSFER.replace("value", "indexed id") }),
      ])
      const [coin, nfts] = yield* resources.monitors
      assert.include(coin!.warning, 'give both monitors "include": ["payment"]')
      assert.include(nfts!.warning, "payment is always null")
    }),
  )
