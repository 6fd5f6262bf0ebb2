import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { concat, pad, toEventSelector } from "viem"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { ownMetrics, startFollower } from "../following/head-first/follower.ts"
import { monitorOf } from "../sampling/watch.ts"

const PAID = "event Paid(address indexed to, uint256 id)"
const TOPIC = toEventSelector(PAID)
const SHOP = addressOf(7)
const TO = pad("0x09")
const ID = `0x${"f".repeat(64)}` as const

const right = { address: SHOP, topics: [TOPIC, TO], data: ID }
const plain = { address: SHOP, topics: [TOPIC], data: concat([TO, ID]) }
const moved = { address: SHOP, topics: [TOPIC, ID], data: TO }

/** Follows a chain for a monitor with `args`. Each restart looks at the recent logs. */
const follow = Effect.fnUntraced(function* (keys: object) {
  const monitors = [monitorOf("paid", { kind: "event", event: PAID, args: { to: addressOf(5) }, ...keys })]
  const follower = yield* startFollower({ monitors, config: { head_first: false } })
  const levelAfter = Effect.fnUntraced(function* (seconds: number) {
    yield* follower.pass(seconds)
    const [monitor] = yield* follower.resources().monitors
    return (["error", "warning"] as const).find((level) => monitor![level]?.includes("do not decode")) ?? "none"
  })
  return { ...follower, levelAfter }
})

describe("the look at recent logs", () => {
  it.effect.each([
    { failure: { http: { status: 503, body: "" } }, level: "error" },
    { failure: { error: { code: -32_000, message: "request timed out" } }, level: "error" },
    { failure: { error: { code: -32_000, message: "maximum block range is 50" } }, level: "none" },
  ])("is repeated unless the node refuses its range: %j", ({ failure, level }) =>
    Effect.gen(function* () {
      const { chain, node, restart, levelAfter } = yield* follow({ address: SHOP })
      node.fault = (method, [filter]: ReadonlyArray<any>) =>
        method === "eth_getLogs" && filter.toBlock - filter.fromBlock > 50 ? failure : undefined
      yield* restart(() => chain.mine(1, [plain]).mine(20))
      yield* levelAfter(15)
      node.fault = () => undefined
      assert.strictEqual(yield* levelAfter(60), level)
    }).pipe(ownMetrics),
  )

  it.effect("only warns of a stranger's log, until any log decodes", () =>
    Effect.gen(function* () {
      const { chain, restart, levelAfter } = yield* follow({})
      yield* restart(() => chain.mine(1, [{ ...plain, address: addressOf(8) }]).mine(1))
      assert.strictEqual(yield* levelAfter(15), "warning")
      chain.mine(1, [right])
      assert.strictEqual(yield* levelAfter(60), "none")
    }).pipe(ownMetrics),
  )

  it.effect.each([plain, moved])("warns of a contract that has changed its form: %#", (changed) =>
    Effect.gen(function* () {
      const { chain, restart, levelAfter } = yield* follow({ address: SHOP })
      yield* restart(() => chain.mine(1, [right]).mine(1, [changed]).mine(20))
      assert.strictEqual(yield* levelAfter(15), "warning")
    }).pipe(ownMetrics),
  )

  it.effect("ends a stored error only for a newer log", () =>
    Effect.gen(function* () {
      const { chain, restart, levelAfter } = yield* follow({ address: SHOP })
      yield* restart(() => chain.mine(1, [right]).mine(20).mine(1, [plain]))
      assert.strictEqual(yield* levelAfter(15), "error")
      yield* restart(() => chain.mine(20))
      assert.strictEqual(yield* levelAfter(15), "error")
      yield* restart(() => chain.mine(1, [right]).mine(20))
      assert.strictEqual(yield* levelAfter(15), "none")
    }).pipe(ownMetrics),
  )
})
