import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect, Result, Stream } from "effect"
import { generate } from "../../../../core/alarms/presets/offers/offers.ts"
import { addressOfScript } from "../../../../plugins/sources/bitcoin-rpc/address.ts"
import { CHAINS } from "../../../../plugins/sources/bitcoin-rpc/chains.ts"
import { planTakeOver } from "../../../../server/cli/commands/watch/take-over.ts"
import { recorded } from "../../../released/releases.ts"
import { keyOf, makeSpend, makeTransaction, type Payment, SCRIPTS } from "../../../support/bitcoin-blocks.ts"
import { extended, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { waitFor } from "../../../support/wait.ts"
import { heldAt, watch } from "./support.ts"

const { key, script: OWN } = keyOf(1)
const ADDRESS = addressOfScript(CHAINS.bitcoin, Buffer.from(OWN, "hex"))!
const [OTHER, FRESH] = [SCRIPTS.key(9), SCRIPTS.segwit(7)]

const pay = (script: string, coins: number): Payment => [script, BigInt(Math.round(coins * 1e8))]

const FUNDED = makeTransaction("funds", [pay(OWN, 30)])

/** The address has 30 coins. Each transaction spends the first output of the one before it. */
const start = Effect.fnUntraced(function* (...spends: ReadonlyArray<ReadonlyArray<Payment>>) {
  const all = spends.reduce((made, outputs) => [...made, makeSpend([made.at(-1)!], outputs, key)], [FUNDED])
  const node = yield* startBitcoinNode(extended(undefined, [], ...all.map((one) => [one])))
  const watcher = yield* watch([node])
  const { resources } = watcher
  const to = node.state.chain.length - 1
  yield* watcher.reaches(to)
  const inspection = yield* resources.inspectAddress("btc", ADDRESS)
  const monitors = (values: Record<string, string> = {}, old: ReadonlyArray<{ readonly id: string }> = []) => {
    const existing = new Map(old.map((definition) => [definition.id, { definition }]))
    const made = generate({ resources, inspection, existing }, "funds-leaving", values)
    return Effect.map(made, (placed) => placed.map(({ definition }) => definition))
  }
  const told = Effect.fnUntraced(function* (...args: Parameters<typeof monitors>) {
    const items = yield* Stream.runCollect(resources.backtest(yield* monitors(...args), { from: 1, to }))
    const matches = items.flatMap((item) => (item._tag === "BacktestMatch" ? [item.match] : []))
    return yield* Effect.forEach(matches, (match) => resources.message(match))
  })
  const levels = (...args: Parameters<typeof monitors>) =>
    Effect.map(told(...args), (messages) => messages.map(({ severity }) => severity))
  return { ...watcher, node, inspection, monitors, told, levels }
})

it.live("warns of a payment, pages for half, and keeps the limits that were given or exist", () =>
  Effect.gen(function* () {
    const { monitors, levels } = yield* start([pay(OWN, 21), pay(OTHER, 9)], [pay(OWN, 10), pay(OTHER, 11)])
    assert.deepStrictEqual(yield* levels(), ["warning", "critical"])
    for (const values of [{ percent: "30" }, { percent: "0" }, { amount: "9" }])
      assert.deepStrictEqual(yield* levels(values), ["critical", "critical"])
    const [former, current] = [yield* monitors({ percent: "0" }), yield* monitors()]
    assert.deepStrictEqual(yield* monitors({}, former), former)
    assert.deepStrictEqual(yield* monitors({}, current), current)
  }),
)

it.live("a watch that takes over monitors keeps their levels", () =>
  Effect.gen(function* () {
    const { resources, inspection, monitors } = yield* start()
    const origin = { preset: "funds-leaving", address: ADDRESS, values: {}, isEdited: false, revision: "" }
    for (const [values, choice] of [
      [{ percent: "0" }, { percent: 0 }],
      [{}, undefined],
    ] as const) {
      const existing = new Map((yield* monitors(values)).map((definition) => [definition.id, { definition, origin }]))
      const entry = { network: "btc", address: ADDRESS }
      const { presets, taken } = yield* planTakeOver(
        { resources, inspection, existing },
        {},
        entry,
        Result.succeed(new Set<string>()),
      )
      assert.deepStrictEqual([presets["funds-leaving"], taken], [choice, [...existing.keys()]])
    }
  }),
)

it.live("pages for a drain of a quarter at a time once half is gone", () =>
  Effect.gen(function* () {
    const { told } = yield* start(...[30, 22.5, 16.875].map((had) => [pay(OWN, had * 0.75), pay(OTHER, had / 4)]))
    const messages = yield* told()
    assert.sameMembers(
      messages.map(({ severity }) => severity),
      ["warning", "warning", "warning", "critical"],
    )
    assert.match(messages.find(({ severity }) => severity === "critical")!.text, /^3 transactions .* 50 % of/)
    assert.notInclude(messages[0]!.text, "may be change")
  }),
)

it.live("says that an output may be change, and pages all the same", () =>
  Effect.gen(function* () {
    const [split] = yield* (yield* start([pay(OTHER, 2), pay(FRESH, 27.999)])).told()
    assert.strictEqual(split!.severity, "critical")
    assert.include(split!.text, "One output may be change, which is not watched, but a theft can look the same.")
    assert.notInclude(split!.text, "gone")
    const [sweep] = yield* (yield* start([pay(OTHER, 29.999)])).told()
    assert.notInclude(sweep!.text, "may be change")
  }),
)

it.live("a monitor of an earlier release does not call the change gone", () =>
  Effect.gen(function* () {
    const { resources, node } = yield* start([pay(OTHER, 2), pay(FRESH, 27.999)])
    const released: ReadonlyArray<{ readonly title?: string }> = JSON.parse(
      readFileSync(recorded("0.4.0", "presets.json"), "utf8"),
    )
    const stored = released.find(({ title }) => title?.startsWith("BTC is leaving"))
    const monitor = { ...stored, network: "btc", selector: { kind: "spend", from: ADDRESS }, predicate: null }
    const items = yield* Stream.runCollect(resources.backtest([monitor], { from: 1, to: node.state.chain.length - 1 }))
    const { text } = yield* resources.message(items.find((item) => item._tag === "BacktestMatch")!.match)
    assert.match(text, /returns as change to a watched address; the rest, including the fee, does not\.$/)
  }),
)

it.live("a watch of an address reports its theft", () =>
  Effect.gen(function* () {
    const { resources, node, hook } = yield* start()
    yield* resources.putWatch({ id: "w", addresses: [{ network: "btc", address: ADDRESS }] })
    yield* resources.putRoute({ id: "r", match: {}, sinks: ["hook"] })
    const mine = (...transactions: ReadonlyArray<typeof FUNDED>) =>
      Effect.sync(() => (node.state.chain = extended(node.state.chain, transactions)))
    yield* waitFor("its monitors run", Effect.andThen(mine(), resources.monitors), (all) =>
      all.some(({ id, effectiveFrom }) => id.endsWith("funds-leaving") && effectiveFrom !== null),
    )
    yield* mine(makeSpend([FUNDED], [pay(OTHER, 29.999)], key))
    const held = Effect.sync(() => heldAt(hook).filter(({ monitor }) => monitor !== "deposits"))
    const [match] = yield* waitFor("the alarm came", held, ({ length }) => length > 0)
    assert.strictEqual((yield* resources.message(match!)).severity, "critical")
    assert.isString(match!.incident)
  }),
)
