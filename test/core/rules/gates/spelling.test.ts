import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { gateSyntax } from "../../../../core/definitions/compile/gate.ts"
import { matchRevisionOf } from "../../../../core/definitions/compile/monitor.ts"
import { revisionOf } from "../../../../core/model/canonical.ts"
import { MonitorDefinition } from "../../../../core/model/resource.ts"
import { decodeConfig } from "../../../../core/plugin/config/decode-config.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { makeStepper } from "./stepper.ts"

const decode = (gate: object) => decodeConfig(MonitorDefinition, { id: "m", network: "n", selector: {}, gate })

const SUM = { type: "sum", of: "value", window: "1m" }

describe.for([
  [{ type: "threshold", count: 2 }, { windowMs: 60_000 }, { window: "1m" }, [30, 90]],
  [{ type: "max_once" }, { windowMs: 60_000 }, { window: "60s" }, [30, 90, 151]],
  [{ type: "max_once" }, { windowMs: 60_000 }, { window: "1m", windowMs: 60_000 }, [30, 90, 151]],
  [SUM, { above: "100" }, { above: "units('0.5', 2) * 2" }, [90]],
  [SUM, { above: 100 }, { above: 100 }, [90]],
  [SUM, { above: "0120" }, { above: "0120" }, []],
] as const)("%j with %j or %j", ([common, earlier, spelling, times]) => {
  it("has the revision that earlier releases gave it, and is stored as written", () => {
    const gate = { ...common, ...earlier, by: null }
    for (const written of [gate, { ...common, ...spelling, by: null }]) {
      const definition = Result.getOrThrow(decode(written))
      assert.deepStrictEqual<unknown>(definition.gate, written)
      assert.strictEqual(matchRevisionOf(definition), revisionOf({ network: "n", selector: {}, predicate: null, gate }))
    }
  })

  it.live("gives the same matches and ids", () =>
    Effect.gen(function* () {
      const [first, second] = yield* Effect.forEach([earlier, spelling], (keys) =>
        Effect.gen(function* () {
          const { chain, read, matches } = yield* makeStepper("n", [{ gate: { ...common, ...keys } }])
          for (const time of [30, 90, 151]) chain.add(time, [{ key: "", value: 60 }])
          yield* read()
          return (yield* matches).map(({ id, time }) => ({ id, time }))
        }).pipe(Effect.scoped, Effect.provide(layerSqlite({ path: ":memory:" }))),
      )
      assert.deepStrictEqual(second, first)
      assert.deepStrictEqual(
        second!.map(({ time }) => time! / 1000),
        [...times],
      )
    }),
  )
})

it.for([
  [{}, 'gate.window is missing; it must be a duration of up to 24 days, such as "90s"'],
  [{ window: "25d" }, "gate.window must be a duration of up to 24 days"],
  [{ window: 60_000 }, "gate.window must be a duration"],
  [{ window: "1h", windowMs: 1 }, "gate.windowMs differs from window; keep only window"],
] as const)("a threshold with %j is refused", ([keys, message]) => {
  const problems = Result.getOrThrow(Result.flip(decode({ type: "threshold", count: 2, ...keys })))
  assert.include(problems.map((problem) => `${problem.path} ${problem.message}`).join(), message)
})

it.for([
  ["args.value", "must be a constant"],
  ["1.5", "units('500000', 6)"],
  ["", "units('500000', 6)"],
  ["500,000", "as in 1000000 or units('500000', 6)"],
  ["5 USDC", "as in 1000000 or units('500000', 6)"],
  ["'a' in list('x') ? 1 : 2", "must be a constant"],
  ["-1", "0 or more"],
  ["1 / 0", "division by zero"],
  ["units('0.5', 0)", "more than 0 decimals"],
  ["units('1', 100)", "at most 100 digits"],
] as const)("the limit %j is refused", ([above, message]) => {
  const [problem] = gateSyntax({ ...SUM, above })
  assert.strictEqual(problem?.path, "gate.above")
  assert.include(problem!.message, message)
})
