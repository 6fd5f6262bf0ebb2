import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { commandsIn, faultsIn, runPrinted } from "../../../support/advice.ts"
import { makeEvmService, monitorsOf, PAYER } from "./service.ts"

describe("a program that prunes the monitor of another's action", () => {
  it.live.each([
    ["payments", true],
    ["matches", false],
  ] as const)("leaves a fault whose commands credit the missed %s once", ([, hasPayments]) =>
    Effect.gen(function* () {
      const { deploy, pay } = yield* makeEvmService
      const on = monitorsOf(hasPayments)
      yield* (yield* deploy({ on })).close
      const other = yield* deploy({
        on: monitorsOf(hasPayments, "net", PAYER).map((one) => ({ ...one, id: "other" })),
        withoutCredit: true,
      })
      pay([2])
      yield* Effect.andThen(other.settle, other.close)

      const { runtime, url, settle, assertSound } = yield* deploy({ on })
      pay([3])
      yield* settle
      const faults = Effect.map(faultsIn(runtime), (all) => all.filter(({ resource }) => resource === "credit"))
      const [compare, dismiss] = commandsIn((yield* faults)[0]!.remedy)
      const { code, output } = yield* runPrinted(url, `${compare} --grace 0`)
      assert.strictEqual(code, 1, output)
      for (const [command] of output.matchAll(/blockwatcher (?:backfill|actions) .*/g)) {
        const mended = yield* runPrinted(url, command)
        assert.strictEqual(mended.code, 0, `${command}: ${mended.output}`)
        yield* settle
      }
      yield* assertSound("action", [1, 2, 3])
      yield* runPrinted(url, dismiss!)
      assert.isEmpty(yield* faults)
    }),
  )
})
