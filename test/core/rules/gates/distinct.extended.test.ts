import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { matchRevisionOf } from "../../../../core/definitions/compile/monitor.ts"
import { type GateHit, gateSession } from "../../../../core/rules/gates/evaluation.ts"
import { DeadLetters } from "../../../../core/index.ts"
import { layer as layerPostgres } from "../../../../core/storage/postgres/service.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { choices } from "../../../support/seed.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import { TimedChain } from "./chain.ts"
import { makeStepper } from "./stepper.ts"

const GATE = { type: "threshold", count: 3, window: "1m", distinct: "key" }

const start = Effect.gen(function* () {
  const chain = new TimedChain()
  const runtime = yield* startRuntime({
    plugins: [chain.plugin],
    resources: {
      networks: [{ id: "net", module: "timed", config: {} }],
      sinks: [{ id: "hook", deliver: () => Effect.void }],
    },
  })
  const put = (keys: object) =>
    resourcesOf(runtime).putMonitor({
      id: "m",
      network: "net",
      selector: {},
      sinks: ["hook"],
      gate: { ...GATE, ...keys },
    })
  return { chain, runtime, put }
})

describe("distinct", () => {
  for (const { name, storage } of [
    { name: "SQLite", storage: layerSqlite({ path: ":memory:" }) },
    { name: "PostgreSQL", storage: Layer.unwrap(Effect.map(newDatabase, layerPostgres)) },
  ]) {
    it.live(
      `holds two hits of a value that repeats, and a rollback brings back the one before, on ${name}`,
      () =>
        Effect.gen(function* () {
          const { chain, definitions, read, reorganise, matches } = yield* makeStepper("n", [{ gate: GATE }])
          for (let seconds = 1; seconds <= 20; seconds++) {
            chain.add(
              seconds,
              Array.from({ length: 20 }, (_, at) => ({ key: "a", value: seconds, at })),
            )
            yield* read()
          }
          const session = { monitor: "n-0", revision: matchRevisionOf(definitions[0]!), key: "" }
          const hits = yield* (yield* Storage).gateHits(session, { from: 0, to: 60_000 }, 1000)
          assert.lengthOf(
            hits.filter(({ consumedAt }) => consumedAt === null),
            2,
          )
          yield* reorganise(10)
          chain.add(70, [
            { key: "b", value: 0, at: 0 },
            { key: "c", value: 0, at: 1 },
          ])
          yield* read()
          assert.deepStrictEqual(
            (yield* matches).map(({ event }) => `${event["key"]} ${event["value"]} ${event["place"]}`),
            ["a 10 19", "b 0 0", "c 0 1"],
          )
        }).pipe(Effect.provide(storage)),
      { tags: [name] },
    )
  }

  it("first matches exactly when the hits so far have enough values in a window, in any order of arrival", () => {
    for (let run = 0; run < 500; run++) {
      const { between } = choices(run)
      const session = gateSession({ type: "threshold", count: 3, windowMs: 10, by: null }, [])
      const hits: Array<GateHit> = []
      for (let isDone = false; !isDone;) {
        const [pk, time] = [hits.length, between(0, 60)]
        const value = "aaaaaaaabbbc"[between(0, 11)]
        hits.push({ pk, id: `${pk}`, cursor: { primary: time, secondary: pk }, time, value })
        const valuesFrom = (from: number) =>
          new Set(hits.flatMap((hit) => (from <= hit.time && hit.time <= from + 10 ? [hit.value] : [])))
        isDone = hits.some((hit) => valuesFrom(hit.time).size === 3)
        assert.strictEqual(session.add(hits.at(-1)!) !== "held", isDone, JSON.stringify(hits))
      }
    }
  })

  it.live("that fails shows in the monitor's error, and makes the event a dead letter", () =>
    Effect.gen(function* () {
      const { chain, runtime, put } = yield* start
      yield* put({ distinct: "10 / value" })
      chain.add(1, [{ key: "a", value: 0 }])
      yield* waitForCheckpoint(runtime, "net", 1)
      assert.match((yield* resourcesOf(runtime).monitors)[0]!.error!, /gate\.distinct: .*zero/)
      const { items } = yield* Context.get(runtime, DeadLetters).list({ network: "net", first: 10, after: null })
      assert.match(items[0]!.node.reason, /^permanent: predicate: gate\.distinct: /)
    }),
  )

  it.live("is refused with the correct form if it is wrong, or could never reach the count", () =>
    Effect.gen(function* () {
      const { put } = yield* start
      for (const [keys, message] of [
        [{ distinct: "" }, /gate\.distinct.*as in args\.owner/],
        [{ distinct: "kye" }, /gate\.distinct.*kye/],
        [{ distinct: "[key]" }, /gate\.distinct.*a string, an address, bytes, a bool or an int/],
        [{ by: "key" }, /is the same as by, so it never has 3 different values/],
        [{ distinct: "'key'" }, /is a constant/],
        [{ distinct: "value > 1" }, /is true or false/],
      ] as const) {
        assert.match((yield* Effect.flip(put(keys))).message, message)
      }
    }),
  )
})
