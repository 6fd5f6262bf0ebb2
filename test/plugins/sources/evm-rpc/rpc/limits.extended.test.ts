import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Layer, Redacted, Result, Schedule } from "effect"
import { TestClock } from "effect/testing"
import { Egress, HttpFailure } from "../../../../../core/plugin/egress.ts"
import { logsInPieces } from "../../../../../plugins/sources/evm-rpc/reading/logs/log-reads.ts"
import { type Call, makeClients } from "../../../../../plugins/sources/evm-rpc/rpc/client.ts"
import { classify } from "../../../../../plugins/sources/evm-rpc/rpc/errors.ts"
import { makeNodes } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { answerThrough, type NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import * as capacity from "../../../../../server/devnet/simulated/faults/capacity.ts"
import * as limits from "../../../../../server/devnet/simulated/faults/limits.ts"
import * as transport from "../../../../../server/devnet/simulated/faults/transport.ts"

const view = { chain: new SimulatedChain(), lag: 0, blockTimestamps: true, tags: true }

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i)
const header = (number: number): Call => ({ method: "eth_getBlockByNumber", params: [number] })

/** Runs an effect while the test clock advances. */
const inTestTime = Effect.fnUntraced(function* <A, E>(effect: Effect.Effect<A, E>) {
  const fiber = yield* Effect.forkChild(effect)
  while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust("1 second")
  return yield* Fiber.join(fiber)
})

/** A client whose node answers without a socket, so that the test clock can skip the waits. A header is its number. */
const setUp = Effect.fnUntraced(function* (fault: NodeFault | null, perSecond?: number) {
  const node = { fault, requests: [] as Array<ReadonlyArray<Call>>, refusals: 0 }
  const request: Egress["Service"]["request"] = Effect.fnUntraced(function* ({ body }) {
    const sent = JSON.parse(String(body))
    const calls: ReadonlyArray<Call & { readonly id: number }> = [sent].flat()
    node.requests.push(calls)
    const items = calls.map((call) => ({
      id: call.id,
      ...answerThrough(node.fault === null ? [] : [node.fault], call, view, () => ({
        result: call.method === "eth_getLogs" ? [] : call.params[0],
      })),
    }))
    const text = JSON.stringify(Array.isArray(sent) ? items.toReversed() : items[0])
    const refusal = node.fault?.respond?.(calls, text)
    if (refusal !== undefined || items.some((item) => "error" in item)) node.refusals++
    if (typeof refusal === "string")
      return yield* new HttpFailure({ kind: refusal === "hang" ? "timeout" : "transport", reason: refusal })
    const { status = 200, headers = {}, body: answered = text } = refusal?.http ?? {}
    return { status, headers, body: Buffer.from(answered), truncated: false }
  })
  const egress = yield* Effect.provide(Egress, Layer.mock(Egress, { request }))
  const endpoint = { label: "node", url: Redacted.make(new URL("http://127.0.0.1")), secrets: [] }
  const provider = (yield* makeNodes(makeClients(egress, [endpoint], perSecond), 1, 1000)).list[0]!
  const { client } = provider
  const headers = (count: number) =>
    client.batch(numbers(count).map(header)).pipe(
      Effect.flatMap((answers) => Effect.fromResult(Result.all(answers))),
      Effect.map((results) => assert.deepStrictEqual(results, numbers(count))),
    )
  const logs = (to: number) =>
    logsInPieces(provider, 1, to, [{ address: null, topics: [] }], (_, end) => (end === to ? [header(to)] : []), null)
  const ranges = () =>
    node.requests
      .flat()
      .map(capacity.blocksOf)
      .filter((blocks) => blocks > 0)
  return { node, client, headers, logs, ranges }
})

/** Fails the first `count` calls that it sees. */
const failsCalls = (count: number): NodeFault => ({
  ...transport.internalErrors(),
  answer: (_, __, given) => (count-- > 0 ? { error: { code: -32603, message: "internal error" } } : given()),
})

describe("a failed request", () => {
  const busy = capacity.batchLimit(0, { form: "an error for each call", status: 200, message: "server is busy" })

  for (const fault of [transport.badGateway(), transport.drops(), transport.cutBodies(), busy])
    it.effect(`is repeated as it was: ${fault.name}`, () =>
      Effect.gen(function* () {
        const { node, headers } = yield* setUp(null)
        node.fault = {
          ...fault,
          respond: (...sent) => (node.requests.length % 2 === 0 ? fault.respond!(...sent) : undefined),
        }
        yield* inTestTime(Effect.forEach([1, 5, 1], headers))
        assert.deepStrictEqual(
          node.requests.map(({ length }) => length),
          [1, 5, 5, 1, 1],
        )
      }),
    )

  it.effect.each([
    { when: "only when an outage begins", fault: transport.badGateway(), repeats: 3 },
    { when: "never after a timeout", fault: transport.hangs(), repeats: 0 },
  ])("is repeated $when", ({ fault, repeats }) =>
    Effect.gen(function* () {
      const { node, headers } = yield* setUp(null)
      yield* headers(1)
      node.fault = fault
      yield* inTestTime(Effect.replicateEffect(Effect.flip(headers(1)), 5))
      assert.strictEqual(node.refusals, 5 + repeats)
    }),
  )
})

describe("the batch size", () => {
  for (const form of capacity.REFUSAL_FORMS)
    it.effect(`is learned from ${form}, with any status and down to one call`, () =>
      Effect.gen(function* () {
        for (const status of [200, 400, 413, 429, 500])
          for (const max of [1, 3]) {
            const { node, client, headers } = yield* setUp(capacity.batchLimit(max, { form, status }))
            yield* Effect.retry(headers(33), { times: 2 })
            node.refusals = 0
            yield* Effect.replicateEffect(headers(33), 3)
            assert.strictEqual(client.batchSize, max, `HTTP ${status}`)
            assert.isAtMost(node.refusals, 3, `HTTP ${status}`)
          }
      }),
    )

  it.effect("is taken from the message", () =>
    Effect.gen(function* () {
      const message = "Batch of more than 3 requests are not allowed on free tier"
      const { node, headers } = yield* setUp(capacity.batchLimit(3, { form: "plain text", status: 500, message }))
      yield* Effect.replicateEffect(headers(33), 10)
      assert.strictEqual(node.refusals, 1)
    }),
  )

  for (const fault of [transport.badGateway(), transport.internalErrors(), limits.quotaError("rate limited")])
    it.effect(`stays, and few requests are sent, while a node ${fault.says}`, () =>
      Effect.gen(function* () {
        const { node, client, headers } = yield* setUp(fault)
        yield* inTestTime(Effect.replicateEffect(Effect.flip(headers(33)), 5))
        assert.strictEqual(client.batchSize, 100)
        assert.isAtMost(node.requests.length, 11)
      }),
    )

  it.effect("stays when one call has an error of its own, which is checked once", () =>
    Effect.gen(function* () {
      const { node, client } = yield* setUp(transport.lacksMethod("eth_other"))
      const calls = [header(1), { method: "eth_other", params: [] }]
      for (const answers of yield* Effect.replicateEffect(client.batch(calls), 5))
        assert.deepStrictEqual(answers.map(Result.isSuccess), [true, false])
      assert.strictEqual(client.batchSize, 100)
      assert.lengthOf(node.requests, 6)
    }),
  )

  it.effect("grows back after a failure that looked like a limit", () =>
    Effect.gen(function* () {
      const { client, headers } = yield* setUp(failsCalls(2))
      yield* headers(2)
      assert.strictEqual(client.batchSize, 1)
      yield* Effect.replicateEffect(headers(100), 5)
      assert.strictEqual(client.batchSize, 100)
    }),
  )

  it.effect("does not change the order: logs are requested again after a header that failed", () =>
    Effect.gen(function* () {
      const { node, client } = yield* setUp(failsCalls(1))
      yield* client.batch([header(1), { method: "eth_getLogs", params: [{}] }])
      const methods = node.requests
        .slice(1)
        .flat()
        .map(({ method }) => method)
      assert.deepStrictEqual(methods, ["eth_getBlockByNumber", "eth_getLogs"])
    }),
  )
})

const rateLimited = Effect.fnUntraced(function* (
  style: Parameters<typeof capacity.callRateLimit>[1],
  perSecond?: number,
) {
  const clock = yield* Clock.Clock
  return yield* setUp(
    capacity.callRateLimit(10, style, () => clock.currentTimeMillisUnsafe()),
    perSecond,
  )
})

describe("a limit of 10 calls a second", () => {
  for (const style of [
    { form: "errors for the excess calls" },
    { form: "errors for the excess calls", retryAfter: "1" },
    { form: "errors for the excess calls", message: "enhance your calm" },
    { form: "an error for each call", status: 500, message: "enhance your calm" },
    { form: "an error for each call", countsRefused: true },
    { form: "one error object", status: 429 },
    { form: "plain text", status: 429, retryAfter: "1" },
    { form: "plain text", status: 429, retryAfter: "1", countsRefused: true },
  ] as const)
    it.effect(`is learned, and at least half of it is used: ${JSON.stringify(style)}`, () =>
      Effect.gen(function* () {
        const { node, headers } = yield* rateLimited(style)
        const read = Effect.retry(headers(33), { times: 6, schedule: Schedule.spaced("1 second") })
        yield* inTestTime(Effect.replicateEffect(read, 12, { concurrency: 2 }))
        assert.isAtMost(yield* Clock.currentTimeMillis, 80_000)
        assert.isAtMost(node.requests.flat().length, 3 * 12 * 33)
      }),
    )

  it.effect("is never exceeded with requests_per_second", () =>
    Effect.gen(function* () {
      const { node, headers } = yield* rateLimited({ form: "plain text", status: 429 }, 10)
      yield* inTestTime(Effect.forEach([1, 33, 2, 33, 7], headers, { concurrency: 3 }))
      assert.strictEqual(node.refusals, 0)
    }),
  )
})

const refusing = (message: string, code = -32000) =>
  limits.rangeLimit(10, { kind: "structural", error: () => ({ code, message }) })

describe("the size of a range", () => {
  const faults: Readonly<Record<string, NodeFault>> = {
    "backend response too large": refusing("backend response too large"),
    "request timed out": refusing("request timed out"),
    "unknown words": refusing("computer says no"),
    "a bare code -32005": refusing("limit exceeded", -32005),
    "equal suggestions": limits.rangeLimit(
      10,
      limits.LIMIT_MESSAGES.find(({ kind }) => kind === "hint"),
    ),
    "HTTP 504": capacity.failsLongRanges(10, { form: "plain text", status: 504 }),
    "a closed connection": capacity.failsLongRanges(10, { form: "a closed connection" }),
    "a timeout": { ...transport.hangs(), respond: ([call]) => (capacity.blocksOf(call!) > 10 ? "hang" : undefined) },
  }
  for (const [name, fault] of Object.entries(faults))
    it.effect(`is learned from ${name}, and later requests are rarely refused`, () =>
      Effect.gen(function* () {
        const { node, logs, ranges } = yield* setUp(fault)
        yield* inTestTime(Effect.retry(logs(100), { times: 5 }))
        node.refusals = 0
        yield* inTestTime(Effect.replicateEffect(Effect.retry(logs(100), { times: 1 }), 20))
        assert.isAtMost(node.refusals / ranges().length, 0.05)
        assert.isAtMost(ranges().length, 330)
      }),
    )

  for (const fault of [capacity.namedRangeLimit(10), refusing("your tier covers 10 blocks")])
    it.effect(`keeps to a limit that was named (${fault.name})`, () =>
      Effect.gen(function* () {
        const { logs, ranges } = yield* setUp(fault)
        yield* logs(2000)
        assert.deepStrictEqual(ranges(), [100, ...Array<number>(200).fill(10)])
      }),
    )

  it("has no fixed limit if the node allows either few blocks or few logs", () => {
    const message =
      "You can make eth_getLogs requests with up to a 2,000 block range, or you can request any block range with a cap of 10K logs. This block range should work: [0x1, 0x9]"
    assert.deepStrictEqual(classify({ status: 200, code: -32602, message }), {
      kind: "too-many",
      hint: { from: 1, to: 9 },
    })
  })

  for (const fault of [transport.badGateway(), transport.hangs(), limits.tooManyRequests()])
    it.effect(`recovers after a time in which a node ${fault.says}`, () =>
      Effect.gen(function* () {
        const { node, logs, ranges } = yield* setUp(fault)
        yield* inTestTime(Effect.replicateEffect(Effect.flip(logs(100)), 10))
        node.fault = null
        yield* inTestTime(logs(5000))
        assert.include(ranges(), 1000)
      }),
    )
})
