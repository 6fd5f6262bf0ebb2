import { Effect } from "effect"
import { assert, beforeAll, describe, it } from "vitest"
import { DAY } from "../support/constants.ts"
import { START, startChain } from "./chain.ts"
import { short, watch } from "./operator.ts"
import { BLOCKS_A_DAY, stageOrdinaryLife } from "./ordinary.ts"

/** What `add` can look back on. */
const DAYS_BEFORE = 2
const DAYS = DAYS_BEFORE + 7

const play = Effect.gen(function* () {
  const chain = yield* startChain
  const { routines, cold, sweepTo } = yield* Effect.promise(() => stageOrdinaryLife(chain))
  const thief = yield* Effect.promise(() => chain.wallet())
  yield* Effect.promise(() => chain.stopMining())
  const live = (day: number) =>
    Effect.promise(async () => {
      for (let block = day * BLOCKS_A_DAY; block < (day + 1) * BLOCKS_A_DAY; block++) {
        const transactions = await Array.fromAsync(Object.values(routines), ({ at }) => at(block))
        await chain.mineAt(START + (block * DAY) / BLOCKS_A_DAY, transactions.flat())
      }
    })

  for (let day = 0; day < DAYS_BEFORE; day++) yield* live(day)
  const { token, vault, safe, wallet } = routines
  const server = yield* watch(chain, [
    [token.address],
    [vault.address],
    [safe.address],
    [wallet.address, "--set", `trusted=${cold}`],
  ])
  for (let day = DAYS_BEFORE; day < DAYS; day++) yield* Effect.andThen(live(day), server.caughtUp)
  const week = yield* server.received
  const faults = yield* server.faults

  yield* Effect.promise(async () => chain.mineAt(START + DAYS * DAY, await sweepTo(thief)))
  return { routines, week, faults, thief, afterwards: (yield* server.received).slice(week.length) }
})

describe("an ordinary week", () => {
  let played: Effect.Success<typeof play>
  beforeAll(async () => {
    played = await Effect.runPromise(Effect.scoped(play))
  }, 900_000)

  it.each(["token", "vault", "safe", "wallet"] as const)(
    "of a %s has nothing critical, and at most five warnings",
    (name) => {
      const messages = played.week.filter(({ subject }) => subject === played.routines[name].address)
      const linesOf = (wanted: string) => messages.filter(({ severity }) => severity === wanted).map(({ line }) => line)
      console.log(`${linesOf("WARNING").length} warnings, ${linesOf("INFO").length} for information`)
      assert.deepStrictEqual(linesOf("CRITICAL"), [])
      assert.isAtMost(linesOf("WARNING").length, 5, linesOf("WARNING").join("\n"))
    },
  )

  it("leaves no fault", () => assert.deepStrictEqual(played.faults, []))

  it.each(["ETH", "USD"])("ends with an alarm when the wallet's %s is swept to another address", (unit) => {
    const { afterwards, routines, thief } = played
    const alarms = afterwards.filter(({ subject, isAlarm }) => isAlarm && subject === routines.wallet.address)
    const text = alarms.map(({ line }) => line).join("\n")
    console.log(text)
    assert.match(text, new RegExp(`fell \\d.* to [\\d,.]+ ${unit}.*${short(thief)}`))
  })
})
