import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { callData } from "../../../support/standard-contracts.ts"
import { startCustodyWorld } from "./custody-world.ts"
import { THIEF, usd, wait } from "./refresh-world.ts"

it.live("funds have not left while another Safe of the watch holds them, and have once it passes them on", () =>
  Effect.gen(function* () {
    const world = yield* startCustodyWorld()
    const { a, b, expectAlarms } = world
    const { move } = yield* world.ledger("USD", 100_000)
    yield* world.declare([{ address: a }, { address: b }])
    yield* wait(() => move(a, b, 900))
    yield* expectAlarms({})

    yield* world.pass(1800)
    yield* wait(() => move(b, THIEF, 900))
    yield* expectAlarms({ "USD is leaving A": "critical" })
    assert.match(world.textOf("USD is leaving A"), /fell 90 % .* 900 USD that went to B is no longer known to be in a/)
  }),
)

it.live("a rescue of what a thief has left is no further loss, until the receiver is robbed of it", () =>
  Effect.gen(function* () {
    const world = yield* startCustodyWorld()
    const { a, b } = world
    const { move } = yield* world.ledger("USD", 100_000)
    yield* world.declare([{ address: a }, { address: b }])
    const alarmsAfter = Effect.fnUntraced(function* (...payment: Parameters<typeof move>) {
      yield* wait(() => move(...payment))
      yield* world.expectAlarms({ "USD is leaving A": "critical" })
      return world.levelsOf("USD is leaving A").length
    })
    assert.deepStrictEqual(
      [yield* alarmsAfter(a, THIEF, 600), yield* alarmsAfter(a, b, 400), yield* alarmsAfter(b, THIEF, 400)],
      [1, 1, 2],
    )
  }),
)

it.live("an airdrop that a Safe moves to another begins to page, but not for that move", () =>
  Effect.gen(function* () {
    const world = yield* startCustodyWorld()
    const { a, b, token, chain, contracts } = world
    yield* world.mint(a, 1000)
    yield* world.declare([{ address: a }, { address: b, presets: { "funds-leaving": { tokens: token } } }])
    // So the block before the move has no sample.
    yield* wait(() => chain.mine(2))
    yield* wait(() => contracts.execute(a, token, callData("transfer(address,uint256)", b, usd(900))))
    yield* world.told(/Its loss can now page/)
    yield* world.expectAlarms({})
  }),
)
