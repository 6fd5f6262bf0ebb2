// Blocks with more logs than a node returns in one answer.
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import type { NodeFault, RpcCall } from "../../../../../../server/devnet/simulated/fault.ts"
import { crowdedBlooms } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { following } from "../../following/head/following.ts"
import { live } from "../../live.ts"

const MAX_LOGS = 20

/** Refuses an answer with too many logs, whether it was asked for by a range or by a hash. */
const limitsLogs = (message: string): NodeFault => ({
  name: "limits-logs",
  says: `refuses answers with more than ${MAX_LOGS} logs`,
  answer: ({ method }, _, given) => {
    const answered = given()
    const logs = method === "eth_getLogs" && "result" in answered ? answered.result : null
    return Array.isArray(logs) && logs.length > MAX_LOGS ? { error: { code: -32005, message } } : answered
  },
})

const TOO_MANY = "query returned more than 10000 results"

/** Three monitors that cannot share a filter. */
const interests = [
  { id: "of a token", selector: { kind: "event", event: TRANSFER, address: addressOf(1) } },
  { id: "from us", selector: { kind: "event", event: TRANSFER, args: { from: addressOf(7) } } },
  { id: "to us", selector: { kind: "event", event: TRANSFER, args: { to: addressOf(7) } } },
] as const

const ofStrangers = (count: number) => Array.from({ length: count }, (_, i) => transfer(99, 2, 3, i))

const follow = (blockMs: number, isLarge: (block: number) => boolean, message = TOO_MANY) =>
  following({
    blockMs,
    config: { poll_interval_ms: 2000 },
    faults: [crowdedBlooms(), limitsLogs(message)],
    interests,
    logs: (block) => (isLarge(block) ? [...ofStrangers(MAX_LOGS + 1), transfer(1, 2, 3, 4)] : ofStrangers(1)),
  })

const isUnfiltered = ({ method, params: [filter] }: RpcCall) =>
  method === "eth_getLogs" && filter.address === undefined && filter.topics === undefined

describe("later blocks cost as many calls as before", () => {
  for (const [what, blockMs, large] of [
    ["one large block", 2000, [125]],
    ["two large blocks in a row", 2000, [125, 126]],
    ["several large blocks with others between them", 2000, [123, 125, 127, 129]],
    ["the large block 196 of a fast chain", 500, [196]],
    ["the large block 197 of a fast chain", 500, [197]],
    ["the large block 198 of a fast chain", 500, [198]],
    ["the large block 199 of a fast chain", 500, [199]],
  ] as const)
    live(
      `after ${what}`,
      Effect.gen(function* () {
        const { pass, measure, driven } = yield* follow(blockMs, (block) => large.some((number) => number === block))
        yield* pass(20_000)
        const before = yield* measure(20_000)
        yield* pass(20_000)
        const after = yield* measure(20_000)
        assert.isAtMost(after.logs, before.logs * 1.2)
        assert.deepStrictEqual(
          driven.events.map(({ cursor }) => cursor.primary),
          [...large],
        )
      }),
    )
})

live(
  "a node that refuses every whole block is soon asked only with filters, and is tried again later",
  Effect.gen(function* () {
    const { pass, measure, driven } = yield* follow(2000, (block) => block < 140)
    yield* pass(30_000)
    const { calls } = yield* measure(60_000)
    assert.isEmpty(calls.filter(isUnfiltered))
    assert.lengthOf(driven.events, 40)
    yield* pass(80_000)
    assert.isAtMost((yield* measure(20_000)).logs, 1.2)
  }),
)

live(
  "ranges grow back after a block had more wanted logs than one answer holds",
  Effect.gen(function* () {
    const { pass, measure, driven } = yield* following({
      blockMs: 500,
      config: { poll_interval_ms: 2000 },
      faults: [limitsLogs(TOO_MANY)],
      logs: (block) => Array.from({ length: block === 196 ? MAX_LOGS + 1 : 1 }, (_, i) => transfer(1, 2, 3, i)),
    })
    yield* pass(20_000)
    const before = yield* measure(20_000)
    yield* pass(80_000)
    assert.isAtMost((yield* measure(20_000)).logs, before.logs * 1.2)
    assert.lengthOf(driven.events, driven.upTo - 99 + MAX_LOGS)
  }),
)
