import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { Egress } from "../../../../../../core/plugin/egress.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { ATTEMPTS_OF_CLIENT } from "../../../../../support/repeats.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick } from "../../driver.ts"
import { inRealTime } from "../../live.ts"
import { assetsOf, countingChain, stateOf } from "../../sampling/watch.ts"

const MONITORS = 120
const addressAt = (i: number) => addressOf(0xabc000 + i)

const start = Effect.fnUntraced(function* (confirmations = 0) {
  const chain = countingChain().mine(confirmations)
  const [node, egress] = [yield* simulatedNode(chain), yield* Egress]
  /** How long a request with `eth_call` takes. */
  const trouble = { delayOf: (_body: string): number => 0 }
  const request: typeof egress.request = (sent) => {
    const body = String(sent.body)
    return Effect.tap(egress.request(sent), Effect.sleep(body.includes("eth_call") ? trouble.delayOf(body) : 0))
  }
  const config = { ...quick, url: node.url, confirmations, poll_interval_ms: 200 }
  const source = yield* Effect.provideService(makeSource(config), Egress, { ...egress, request })
  const interests = Array.from({ length: MONITORS }, (_, i) => ({
    id: `${i}`,
    selector: stateOf({ reads: { x: assetsOf(addressAt(i)) } }),
  }))
  const { driven } = yield* drive(source, { interests: { version: 1, interests } })
  const samplesOf = (block: number) =>
    [...driven.events, ...driven.late.flatMap(({ events }) => events)].filter(({ cursor }) => cursor.primary === block)
  let calls = 0
  node.misbehave({
    name: "counts",
    says: "counts the calls that are no polls",
    respond: (some) => void (calls += some.filter(({ params }) => params[0] !== "latest").length),
  })
  /** Mines a block, waits for the samples that it confirms, and gives the calls that this took. */
  const next = Effect.fnUntraced(function* (expected = MONITORS) {
    calls = 0
    const block = chain.mine(1).head.number - confirmations
    yield* waitUntil(`block ${block} is sampled`, () => samplesOf(block).length >= expected)
    for (const { interests: ids, fields } of samplesOf(block))
      assert.deepEqual(fields()["reads"], { x: 1000n * BigInt(addressAt(Number(ids[0]))) + BigInt(block) })
    assert.lengthOf(samplesOf(block), expected)
    return calls
  })
  yield* next()
  return { node, trouble, next }
})

/** Far fewer than one for each monitor. */
const FEW = 25

describe("120 state monitors keep sharing their calls", () => {
  for (const confirmations of [0, 1])
    inRealTime(
      `after one answer took 1.5 s, with ${confirmations} confirmations`,
      Effect.gen(function* () {
        const { trouble, next } = yield* start(confirmations)
        let slowAnswers = 1
        trouble.delayOf = () => (slowAnswers-- > 0 ? 1500 : 0)
        for (let i = 0; i < 3; i++) assert.isBelow(yield* next(), FEW)
      }),
    )

  inRealTime(
    "while every answer takes 1.5 s",
    Effect.gen(function* () {
      const { trouble, next } = yield* start()
      trouble.delayOf = () => 1500
      for (let i = 0; i < 2; i++) assert.isBelow(yield* next(), FEW)
    }),
  )

  inRealTime(
    "after the node was busy",
    Effect.gen(function* () {
      const { node, next } = yield* start()
      let failures = ATTEMPTS_OF_CLIENT + 3
      node.fault = (method) =>
        method === "eth_call" && failures-- > 0 ? { error: { code: -32_603, message: "server is busy" } } : undefined
      for (let i = 0; i < 2; i++) assert.isBelow(yield* next(), FEW)
    }),
  )

  inRealTime(
    "while the read of one of them hangs",
    Effect.gen(function* () {
      const { trouble, next } = yield* start()
      trouble.delayOf = (body) => (body.includes(addressAt(77).slice(2)) ? 600_000 : 0)
      assert.isBelow(yield* next(MONITORS - 1), MONITORS / 2)
      assert.isBelow(yield* next(MONITORS - 1), FEW)
    }),
  )
})
