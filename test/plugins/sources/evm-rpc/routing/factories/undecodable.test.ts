import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import type { LogSpec } from "../../../../../../server/devnet/simulated/view.ts"
import { created, CREATED } from "../../../../../support/factory.ts"
import { databaseFile } from "../../../../../support/runtime.ts"
import { waitFor } from "../../../../../support/wait.ts"
import { monitor, watch } from "../../reading/details/watch.ts"
import { factory, moved, ofChildren } from "./children.ts"

const MISPLACED = CREATED.replace("indexed fee", "fee")

const { topics, data } = created(20)
const ofOtherForm = { ...created(20), topics: topics.slice(0, 2), data: topics[2]! + data.slice(2) }

/** A monitor of each kind that can name a factory. */
const monitorsOf = (event: string, more = {}) => {
  const from = { factory: { ...factory, event, start: 1, ...more } }
  return [
    monitor("call", { kind: "call", function: "function f()", address: from }),
    monitor("event", ofChildren(from.factory)),
    monitor("state", { kind: "state", every: 1, each: from, reads: { coin: { balance: "$key" } } }),
  ]
}

/** Runs monitors on a network whose first block is the chain's next. */
const setUp = Effect.fnUntraced(function* (chain: SimulatedChain, event = CREATED, more = {}) {
  const config = { url: (yield* simulatedNode(chain)).url, start: chain.head.number + 1 }
  const path = yield* databaseFile
  return Effect.gen(function* () {
    const running = yield* watch(config, monitorsOf(event, more), { path })
    const read = (...logs: ReadonlyArray<LogSpec>) => running.reach(chain.mine(1, logs).head.number)
    const errors = Effect.map(running.resources.monitors, (all) => all.map(({ error }) => error ?? ""))
    yield* read()
    return { ...running, read, errors }
  })
})

const assertAllInclude = (errors: ReadonlyArray<string>, text: string) => {
  assert.lengthOf(errors, 3)
  for (const error of errors) assert.include(error, text)
}

describe("an announcement that does not decode", () => {
  for (const [where, blocks] of [
    ["near the head", 1],
    ["far from the head", 200],
  ] as const)
    it.live(`is an error if it is in the factory's past, ${where}, until the selector is corrected`, () =>
      Effect.gen(function* () {
        const start = yield* setUp(new SimulatedChain().mine(1, [created(20)]).mine(blocks), MISPLACED)
        assertAllInclude(yield* Effect.scoped(Effect.flatMap(start, ({ errors }) => errors)), CREATED)

        const { resources, read, errors, events } = yield* start
        assertAllInclude(yield* errors, CREATED)
        for (const one of monitorsOf(CREATED)) yield* resources.putMonitor(one)
        yield* waitFor("the errors end", Effect.andThen(Effect.suspend(read), errors), (all) => all.join("") === "")
        yield* read(moved(20))
        assert.lengthOf(events("event"), 1)
      }),
    )

  for (const [what, log] of [
    ["has another form", ofOtherForm],
    ["lacks its data", { ...created(20), data: "0x" }],
  ] as const) {
    it.live(`stays an error if it ${what}, although others decode`, () =>
      Effect.gen(function* () {
        const start = yield* setUp(new SimulatedChain().mine(1, [created(21)]).mine(200))
        yield* Effect.scoped(Effect.flatMap(start, ({ read }) => read(created(22), log, created(23))))
        const { read, errors } = yield* start
        yield* read(created(24))
        assertAllInclude(yield* errors, "do not decode")
      }),
    )

    it.live(`is an error if it ${what} in the past, between others that decode`, () =>
      Effect.gen(function* () {
        const { errors } = yield* yield* setUp(new SimulatedChain().mine(1, [created(21), log, created(22)]).mine(200))
        assertAllInclude(yield* errors, "do not decode")
      }),
    )
  }

  it.live.each(["in the past", "later"])("is an error %s, although it does not pass the factory's args", (when) =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(1, when === "later" ? [] : [ofOtherForm]).mine(1200)
      const { read, errors } = yield* yield* setUp(chain, CREATED, { args: { fee: BigInt(topics[2]!).toString() } })
      yield* read(created(21))
      if (when === "later") yield* read(ofOtherForm)
      assertAllInclude(yield* errors, "do not decode")
    }),
  )

  it.live("is repaired by a monitor for the other form", () =>
    Effect.gen(function* () {
      const start = yield* setUp(new SimulatedChain().mine(1, [ofOtherForm, created(21)]).mine(200))
      const { resources, read, errors, events } = yield* start
      yield* resources.putMonitor(monitor("other", ofChildren({ event: MISPLACED, start: 1 })))
      yield* waitFor("the errors end", Effect.andThen(Effect.suspend(read), errors), (all) => all.join("") === "")
      yield* read(moved(20), moved(21))
      assert.deepStrictEqual([events("other").length, events("event").length], [1, 1])
    }),
  )

  it.live("is no error if it is from before start, and nor is an announcement of the zero address", () =>
    Effect.gen(function* () {
      const start = yield* setUp(new SimulatedChain().mine(1, [ofOtherForm]).mine(1, [created(0), created(21)]))
      const { resources, read } = yield* start
      yield* resources.putMonitor(monitor("later", ofChildren({ start: 2 })))
      const later = Effect.map(resources.monitors, (all) => all.find(({ id }) => id === "later")!)
      const next = Effect.suspend(() => read(created(0)))
      yield* waitFor("it has no error", Effect.andThen(next, later), ({ error }) => error === null)
      assert.isNull((yield* Effect.andThen(next, later)).error)
    }),
  )
})
