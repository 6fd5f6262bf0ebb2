import { assert, describe, it } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { assertMonitor } from "../../../../core/index.ts"
import { sourceConformance } from "../../../../core/plugin/index.ts"
import { schemaOf } from "../../../../core/plugin/typed-monitor.ts"
import { Address, EventsPlugin } from "../../../../plugins/shared/events/api.ts"
import { MemoryStream, pageAt, Reading } from "./harness.ts"

const make = async () => ({ after: async () => [] })

describe("a definition is refused with advice", () => {
  const Kinds = Schema.Union([Schema.TaggedStruct("paid", {}), Schema.TaggedStruct("sent", { to: Schema.String })])
  it.for<[string, object, RegExp]>([
    ["a union of events", { event: Kinds }, /write one Struct/],
    ["a union in a field", { event: Schema.Struct({ what: Kinds }) }, /event\.what cannot be a field.*one Struct/],
    [
      "a field of any type",
      { event: Schema.Struct({ a: Schema.Struct({ b: Schema.Unknown }) }) },
      /event\.a\.b cannot/,
    ],
    ["a field named block", { event: Schema.Struct({ block: Schema.Int }) }, /event\.block is added for you/],
    ["fields without their Struct", { event: Reading.fields }, /a Schema[^]*"event"/],
    ["a misspelt key", { correction: 300 }, /"correction"/],
    ["no positions to compare", { corrections: 0 }, /"corrections"/],
    ["a key of the config that the kit has", { config: Schema.Struct({ start: Schema.String }) }, /key start is added/],
  ])("for %s", ([, over, message]) =>
    assert.throws(() => EventsPlugin.make({ name: "a", event: Reading, make, ...over }), message),
  )
})

class Buyer extends Schema.Class<Buyer>("Buyer")({ name: Schema.String }) {}

const orders = EventsPlugin.make({
  name: "orders",
  event: Schema.Struct({
    id: Schema.String,
    topic: Schema.Literals(["paid", "refunded"]),
    to: Address,
    wei: Schema.BigIntFromString,
    due: Schema.DateFromString,
    buyer: Schema.optional(Buyer),
  }),
  make,
})

it("a typed monitor is an ordinary definition, whose selector is checked against the Schema", () => {
  const monitor = orders.monitor({ id: "m", network: "shop", selector: { id: "7", topic: ["paid"] } })
  assert.deepStrictEqual<unknown>(monitor, { id: "m", network: "shop", selector: { id: "7", topic: ["paid"] } })
  const json = { id: "7", topic: "paid", to: "0xab", wei: "5", due: 1, buyer: null, block: { number: 1, hash: "1" } }
  assert.deepStrictEqual<unknown>(Schema.decodeSync(Result.getOrThrow(schemaOf(monitor)))(json), { ...json, wei: 5n })

  const problemsOf = (selector: object) =>
    JSON.stringify(Result.merge(schemaOf(orders.monitor({ id: "m", network: "shop", selector }))))
  assert.include(problemsOf({ topic: "payed" }), "'payed' is no value of this field")
  assert.include(problemsOf({ topic: [] }), "name a value")
  assert.include(problemsOf({ id: undefined }), "selector.id")
  assert.include(problemsOf({ wei: "5" }), "selector.wei")
})

it("a test of a monitor applies the selector and the predicate", () =>
  assertMonitor({
    plugins: [orders],
    monitor: orders.monitor({
      id: "m",
      network: "shop",
      selector: { id: "0xAB", to: { list: "customers" } },
      predicate: "wei > 5",
    }),
    lists: { customers: ["0xcd"] },
    events: [
      { wei: "6", to: "0xCD", expect: "match" },
      { wei: "5", to: "0xcd", expect: "none" },
      { wei: "6", to: "0xef", expect: "none" },
      { wei: "6", to: "0xcd", id: "other", expect: "none" },
    ],
  }))

describe("the check of corrections", () => {
  const checkWith = (corrections: number | undefined, changes: { readonly cm?: number; readonly hash?: number }) => {
    const stream = new MemoryStream(...[2, 3, 7, 9, 11].map((position) => ({ ...pageAt(position, position), hash: 1 })))
    return sourceConformance({
      plugin: stream.plugin({ corrections }) as never,
      config: { poll_interval_ms: 10 },
      selectors: [{}],
      range: { from: 1, to: 9 },
      correct: async (position) => {
        const corrected = { ...pageAt(position, changes.cm ?? position), hash: changes.hash ?? 1 }
        stream.pages = stream.pages.map((page) => (page.position === position ? corrected : page))
      },
    }).at(-1)!.effect
  }

  it.live("passes a plugin whose hash changes with its events", () => checkWith(5, { cm: 70, hash: 2 }))

  it.live.each([
    ["a hash that stays", 5, { cm: 70 }, /kept its id/],
    ["a plugin without corrections", undefined, { cm: 70, hash: 2 }, /set `corrections`/],
    ["too few positions", 2, { cm: 70, hash: 2 }, /correction at 7 was not reported/],
    ["a test that corrects nothing", 5, {}, /has changed no event/],
  ] as const)("fails %s", ([, corrections, changes, message]) =>
    Effect.map(Effect.flip(checkWith(corrections, changes)), ({ reason }) => assert.match(reason, message)),
  )
})

it("only a stream with forks is worded as a chain", () => {
  const plugins = ([3, "forks"] as const).map((corrections) =>
    EventsPlugin.make({ name: "mine", event: Reading, corrections, make }),
  )
  assert.deepStrictEqual(
    plugins.map(({ isChain }) => isChain),
    [false, true],
  )
})
