import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { THIEF, usd } from "../../support/constants.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { idPart, isInspection } from "../../support/watch-harness.ts"
import { startCustody } from "./custody.ts"

it.live("funds have not left while another Safe of the watch holds them, and have once it passes them on", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, expectAlarms } = custody
    const { move } = yield* custody.ledger("USD", 100_000)
    yield* custody.declare([{ address: a }, { address: b }])
    yield* wait(() => move(a, b, 900))
    yield* expectAlarms({})

    yield* custody.pass(1800)
    yield* wait(() => move(b, THIEF, 900))
    yield* expectAlarms({ "USD is leaving A": "critical" })
    assert.match(
      custody.textOf("USD is leaving A"),
      /fell 90 % .* 900 USD that went to B is no longer known to be in a/,
    )
  }),
)

it.live("a rescue of what a thief has left is no further loss, until the receiver is robbed of it", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b } = custody
    const { move } = yield* custody.ledger("USD", 100_000)
    yield* custody.declare([{ address: a }, { address: b }])
    const alarmsAfter = Effect.fnUntraced(function* (...payment: Parameters<typeof move>) {
      yield* wait(() => move(...payment))
      yield* custody.expectAlarms({ "USD is leaving A": "critical" })
      return custody.levelsOf("USD is leaving A").length
    })
    assert.deepStrictEqual(
      [yield* alarmsAfter(a, THIEF, 600), yield* alarmsAfter(a, b, 400), yield* alarmsAfter(b, THIEF, 400)],
      [1, 1, 2],
    )
  }),
)

it.live("an airdrop that a Safe moves to another begins to page, but not for that move", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, token, chain, contracts } = custody
    yield* custody.mint(a, 1000)
    yield* custody.declare([{ address: a }, { address: b, presets: { "funds-leaving": { tokens: token } } }])
    // So the block before the move has no sample.
    yield* wait(() => chain.mine(2))
    yield* wait(() => contracts.execute(a, token, callData("transfer(address,uint256)", b, usd(900))))
    yield* custody.told(/Its loss can now page/)
    yield* custody.expectAlarms({})
  }),
)

it.live("nor does it if the server restarts before the new monitor has taken effect", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, token, chain, contracts, node } = custody
    yield* custody.mint(a, 1000)
    yield* custody.declare([{ address: a }, { address: b, presets: { "funds-leaving": { tokens: token } } }])
    const head = wait(async () => Number(await chain.client.getBlockNumber({ cacheTime: 0 })))
    const declaredAt = yield* head
    yield* Effect.all([custody.sampled, wait(() => chain.mine(2))])
    const lastBeforeMove = yield* head
    node.fateOf = (request) => (isInspection(request) ? "fail" : "answer")
    yield* wait(() => contracts.execute(a, token, callData("transfer(address,uint256)", b, usd(900))))
    yield* custody.sampled
    // The new monitor cannot take effect without the header of the block at which it begins.
    const asksForStart = (request: string) =>
      [...request.matchAll(/"eth_getBlockByNumber","params":\["(0x\w+)"/g)].some(
        ([, number]) => Number(number) > declaredAt && Number(number) <= lastBeforeMove,
      )
    node.fateOf = (request) => (asksForStart(request) ? "fail" : "answer")
    yield* custody.until("the monitor is replaced", () =>
      Effect.map(custody.monitorsOf(a), (all) =>
        all.some(({ id, gate }) => id.includes(idPart(token)) && JSON.stringify(gate).includes("critical")),
      ),
    )
    yield* custody.stop
    node.fateOf = () => "answer"
    yield* Effect.all([custody.restart, custody.sampled])
    yield* custody.expectAlarms({})
  }),
)

it.live("thefts from both wallets within one window page once at each, and not again after that window", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b } = custody
    const { move } = yield* custody.ledger("USD", 1)
    yield* custody.declare([{ address: a }, { address: b }])
    for (const payment of [
      [a, THIEF, 190],
      [a, b, 810],
      [b, THIEF, 324],
    ] as const)
      yield* Effect.all([wait(() => move(payment[0], payment[1], payment[2])), custody.sampled, custody.pass(600)])
    yield* Effect.all([custody.pass(3000), custody.sampled])
    const pages = (yield* custody.alarms).filter(
      ({ severity, status }) => severity === "critical" && status !== "resolved",
    )
    assert.sameMembers(
      pages.map(({ title }) => title),
      ["USD is leaving A", "USD is leaving B"],
    )
  }),
)
