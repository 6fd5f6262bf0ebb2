import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { startCustodyWorld } from "./custody-world.ts"
import { THIEF, wait } from "./refresh-world.ts"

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
