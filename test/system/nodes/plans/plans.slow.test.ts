import { join } from "node:path"
import { Effect } from "effect"
import { assert, beforeAll, describe, it } from "vitest"
import { MINUTE_MS } from "../../../support/constants.ts"
import { PLAN_NAMES } from "../../../support/plans.ts"
import { launchNode } from "../../../support/process.ts"
import type { Outcome } from "./thefts.ts"

const outcomesOn = Effect.fnUntraced(function* (chain: string) {
  const program = join(import.meta.dirname, "thefts.ts")
  const { ended, output } = yield* launchNode([program, chain, ...PLAN_NAMES], { cwd: import.meta.dirname, env: {} })
  assert.strictEqual(yield* ended, 0, output.stderr)
  return output.stdout
    .trim()
    .split("\n")
    .map((line): Outcome => JSON.parse(line))
}, Effect.scoped)

describe.each(["Ethereum", "Arbitrum"])("the README's path at the pace of %s", (chain) => {
  let outcomes: ReadonlyArray<Outcome>
  beforeAll(async () => void (outcomes = await Effect.runPromise(outcomesOn(chain))), 30 * MINUTE_MS)

  it.each(PLAN_NAMES)("gives an alarm within a minute of each theft, also after a night's sleep, on %s", (plan) => {
    const { printed, noise, delaysMs, log } = outcomes.find((outcome) => outcome.plan === plan)!
    assert.notInclude(printed, "cannot keep up")
    assert.deepStrictEqual(noise, [])
    const late = Object.entries(delaysMs).filter(([, ms]) => ms === null || ms > MINUTE_MS)
    assert.deepStrictEqual(late, [], log.join("\n"))
  })
})
