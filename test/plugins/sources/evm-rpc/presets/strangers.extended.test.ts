import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { WALLET } from "../../../../support/constants.ts"
import { wait } from "../../../../support/wait.ts"
import { startInspector } from "./inspector.ts"

it.live("trust is suggested only in wallets, and trust in another contract gets a warning", () =>
  Effect.gen(function* () {
    const { chain, resources, catchUp } = yield* startInspector
    const pair = yield* wait(() => chain.token())
    yield* catchUp
    const inspection = yield* resources.inspectAddress((yield* resources.networks)[0]!.id, ACCOUNT)
    const adviceFor = (...receivers: ReadonlyArray<string>) => {
      const fired = receivers.flatMap((to) => [0, 7200].map((timestamp) => ({ outflow: { to }, block: { timestamp } })))
      return resources.advise(inspection, "funds-leaving", fired)
    }
    assert.deepStrictEqual((yield* adviceFor(pair, WALLET))!.values, { trusted: WALLET })
    assert.notInclude((yield* adviceFor(pair))?.text ?? "", "trusted")
    const cautionOf = (trusted: string) =>
      Effect.map(resources.generateMonitors(inspection, "funds-leaving", { trusted }), ([first]) => first!.caution)
    assert.isUndefined(yield* cautionOf(WALLET))
    assert.match((yield* cautionOf(`${WALLET},${pair}`))!, new RegExp(`^${pair} is trusted, but`, "i"))
  }),
)

it.live("a deposit's symbol is unverified, unless its token was declared", () =>
  Effect.gen(function* () {
    const { node, chain, resources, catchUp, generate } = yield* startInspector
    const token = yield* wait(() => chain.token())
    yield* wait(() => chain.send(token, "mint(address,uint256)", WALLET, 900_000_000n))
    yield* catchUp
    const to = Number(yield* wait(() => node.client.getBlockNumber({ cacheTime: 0 })))
    const told = Effect.fnUntraced(function* (values: object) {
      const monitors = (yield* generate(WALLET, "deposits", values)).map(({ definition }) => definition)
      const items = yield* Stream.runCollect(resources.backtest(monitors, { from: 1, to }))
      return yield* resources.message(items.find((item) => item._tag === "BacktestMatch")!.match)
    })
    const any = yield* told({})
    assert.include(any.text, 'Deposit: 900 "unverified USD" from')
    assert.include(any.amount!.asset, "unverified USD")
    assert.include((yield* told({ token })).text, "Deposit: 900 USD from")
  }),
)
