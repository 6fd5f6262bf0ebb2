import { join } from "node:path"
import { Effect } from "effect"
import { assert, beforeAll, it } from "vitest"
import { HOUR_MS, MINUTE_MS } from "../../../support/constants.ts"
import { PLAN_NAMES, PLANS } from "../../../support/plans.ts"
import { launchNode } from "../../../support/process.ts"
import type { Outcome } from "./takeovers.ts"

const TRIED = [...PLAN_NAMES, "a quarter of infura"]

const play = Effect.gen(function* () {
  const program = join(import.meta.dirname, "takeovers.ts")
  const { ended, output } = yield* launchNode([program, ...TRIED], { cwd: import.meta.dirname, env: {} })
  assert.strictEqual(yield* ended, 0, output.stderr)
  return output.stdout
    .trim()
    .split("\n")
    .map((line): Outcome => JSON.parse(line))
})

let outcomes: ReadonlyArray<Outcome>
beforeAll(async () => void (outcomes = await Effect.runPromise(Effect.scoped(play))), 30 * MINUTE_MS)

const outcomeOn = (plan: string) => outcomes.find((outcome) => outcome.plan === plan)!

it.each(TRIED)("a watch gets the monitors of an unlimited node, and each of six takeovers pages, on %s", (plan) => {
  const { differing, faults, paged, minutes, startupMs } = outcomeOn(plan)
  assert.deepStrictEqual({ differing, faults, paged }, { differing: [], faults: [], paged: 6 })
  // Following the chain takes most of the slowest node's rate, so its start alone can take over an hour.
  if (!(plan in PLANS)) return
  assert.isAtMost(startupMs, HOUR_MS)
  assert.isAtMost(minutes, 3)
})

it.each(["alchemy", "infura", "quicknode"])("the blocks that were searched in time count, on %s", (plan) => {
  const printed = outcomeOn(plan).printed.replaceAll(/\s+/g, " ")
  assert.notInclude(printed, "did not serve its transfers")
  assert.match(printed, /Only the transfers of the last [\d,]+ blocks were searched/)
})
