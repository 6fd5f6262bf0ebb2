// Nodes that refuse one method as if they were busy, and nodes that really are.
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import type { NodeFault, RpcCall } from "../../../../../server/devnet/simulated/fault.ts"
import { transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { enforce, PLANS } from "../../../../support/plans.ts"
import { positions } from "../driver.ts"
import { following } from "../following/head/following.ts"
import { live } from "../live.ts"

const BASE = "request limit reached"

interface Refusal {
  readonly status: number
  /** The message of a JSON-RPC error. Without it, the body is the text of a proxy. */
  readonly message?: string
  readonly headers?: Record<string, string>
}

/** Refuses each request that has a call of one of the methods. */
const refuses = (methods: RegExp, { status, message, headers = {} }: Refusal): NodeFault => ({
  name: "refuses",
  says: `answers ${status} to ${methods.source}`,
  respond: (calls) => {
    if (!calls.some(({ method }) => methods.test(method))) return undefined
    const error = { jsonrpc: "2.0", id: null, error: { code: -32011, message } }
    return { http: { status, headers, body: message === undefined ? "Not now" : JSON.stringify(error) } }
  },
})

const followDeposits = (options: Partial<Parameters<typeof following>[0]>) =>
  following({ blockMs: 2000, logs: (block) => [transfer(1, 2, 3, block)], ...options })

type Followed = Effect.Success<ReturnType<typeof followDeposits>>

const assertKeepsUp = ({ chain, driven }: Followed) => {
  assert.isAtLeast(driven.upTo, chain.head.number - 2, driven.trouble ?? "")
  assert.isNull(driven.trouble)
  const expected = chain.canonicalLogs(100, driven.upTo).map(({ block, index }) => `${block}:${index}`)
  assert.deepStrictEqual(positions(driven.events), expected)
}

const count = (calls: ReadonlyArray<RpcCall>, name: string) => calls.filter(({ method }) => method === name).length

describe("a node that always refuses eth_getLogs", () => {
  live(
    "is read from receipts at once and without a fault, if it is Base's public node",
    Effect.gen(function* () {
      const followed = yield* followDeposits({ plan: "base", blockMs: 200 })
      const { longestMs } = yield* followed.measure(15_000)
      assert.isBelow(longestMs, 3000)
      assert.deepStrictEqual(followed.driven.troubles, [])
      assert.isAbove(followed.driven.events.length, 60)
    }),
  )

  const REFUSALS: ReadonlyArray<Refusal> = [
    { status: 429, message: BASE },
    { status: 429 },
    { status: 200, message: "rate limit exceeded" },
    { status: 503 },
    { status: 404 },
  ]
  for (const refusal of REFUSALS)
    live(
      `is read from receipts until it serves logs, if it answers ${refusal.status} ${refusal.message ?? "without JSON"}`,
      Effect.gen(function* () {
        const fault = refuses(/eth_getLogs/, refusal)
        const followed = yield* followDeposits({ faults: [fault] })
        yield* followed.pass(90_000)
        assertKeepsUp(followed)

        followed.node.faults.delete(fault)
        yield* followed.pass(40_000)
        const { calls } = yield* followed.measure(10_000)
        assert.strictEqual(count(calls, "eth_getBlockReceipts"), 0)
        assertKeepsUp(followed)
      }),
    )
})

describe("a node that is over its limits gets no calls for receipts", () => {
  const LIMITS: Readonly<Record<string, readonly [NodeFault, number]>> = {
    "if it refuses every call in the words of Base's node": [refuses(/./, { status: 429, message: BASE }), 300_000],
    "if it refuses all but its free methods": [refuses(/^eth_get/, { status: 429, message: BASE }), 300_000],
    "if its daily quota for logs is spent": [
      refuses(/eth_getLogs/, { status: 429, message: "daily request count exceeded" }),
      300_000,
    ],
    "if it asks for a pause": [refuses(/eth_getLogs/, { status: 429, headers: { "retry-after": "30" } }), 300_000],
    "if it refuses logs for a minute": [refuses(/eth_getLogs/, { status: 429, message: "Too Many Requests" }), 60_000],
  }
  for (const [when, [fault, lastsMs]] of Object.entries(LIMITS))
    live(
      when,
      Effect.gen(function* () {
        const followed = yield* followDeposits({ blockMs: 12_000 })
        yield* followed.pass(30_000)
        const recover = followed.node.misbehave(fault)
        const { calls } = yield* followed.measure(lastsMs)
        assert.strictEqual(count(calls, "eth_getBlockReceipts"), 0)
        assert.match(followed.driven.trouble ?? "", /429|Retry-After/)
        assert.notInclude(followed.driven.trouble, "always refuses")
        recover()
        yield* followed.pass(90_000)
        assertKeepsUp(followed)
      }),
    )
})

live(
  "a rate limit in the words of Base's node is waited for, also before the node has served any logs",
  Effect.gen(function* () {
    const followed = yield* followDeposits({ blockMs: 12_000 })
    // Arc's public node allows about one call a second.
    const denial = { status: 429, code: -32011, message: BASE }
    const plan = { ...PLANS.arb1, prices: { "*": 1 }, rate: { perSecond: 1, max: 2, denial } }
    const meter = enforce(plan, followed.node, followed.now)
    yield* followed.pass(119_000)
    assert.isAbove(meter.refused.get("eth_getLogs") ?? 0, 0)
    assert.strictEqual(meter.calls("eth_getBlockReceipts"), 0)
    assertKeepsUp(followed)
  }),
)

live(
  "a node that has no quota left for logs and receipts is asked for receipts only rarely",
  Effect.gen(function* () {
    const fault = refuses(/eth_getLogs|eth_getBlockReceipts/, { status: 429, message: BASE })
    const followed = yield* followDeposits({ faults: [fault], blockMs: 12_000 })
    const { calls } = yield* followed.measure(300_000)
    assert.isBelow(count(calls, "eth_getBlockReceipts"), 30)
    followed.node.faults.delete(fault)
    yield* followed.pass(120_000)
    assertKeepsUp(followed)
  }),
)

live(
  "a node that always answers 429 to eth_getBlockReceipts is asked for single receipts",
  Effect.gen(function* () {
    const followed = yield* following({
      blockMs: 12_000,
      faults: [refuses(/eth_getBlockReceipts/, { status: 429 })],
      interests: [{ id: "payments", selector: { kind: "transaction" } }],
      logs: () => [],
    })
    const to = `0x${"1".repeat(40)}`
    followed.chain.mine(1, [], [{ to }, { to }])
    yield* Effect.replicateEffect(followed.pass(1000), 120)
    assert.lengthOf(followed.driven.events, 2, followed.driven.trouble ?? "")
  }),
)

live(
  "a node that always answers 429 to one method for traces is asked for another",
  Effect.gen(function* () {
    const followed = yield* following({
      blockMs: 12_000,
      faults: [refuses(/^debug_/, { status: 429 })],
      interests: [{ id: "payments", selector: { kind: "native_transfer", depth: "any" } }],
      logs: () => [],
    })
    const to = `0x${"1".repeat(40)}`
    followed.chain.mine(1, [], [{ to, calls: [{ to: `0x${"2".repeat(40)}`, value: 7 }] }])
    yield* followed.pass(240_000)
    assert.lengthOf(followed.driven.events, 1, followed.driven.trouble ?? "")
  }),
)
