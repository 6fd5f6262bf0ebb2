/* Two releases of the example, of which the second adds the monitor of sales. The page stays open throughout. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Process, writeFiles } from "../../support/process.ts"
import { choices, seed } from "../../support/seed.ts"
import { type Move, startMarket } from "./market.ts"

const ROUNDS_PER_KILL = 5

/** Gives the feed, and so the page, the sales from before their monitor. */
const BACKFILL = `
  import { Effect } from "effect"
  import { Resources } from "blockwatcher"
  import { runtime } from "./runtime.ts"

  const backfill = Resources.use((resources) => resources.backfillMonitor("sales", { from: 1 }))
  await Effect.runPromise(Effect.provide(backfill, runtime))`

it.live(`the owners and the page equal the chain after reorgs, kills and an added monitor (seed ${seed})`, () =>
  Effect.gen(function* () {
    const random = choices(1)
    const market = yield* startMarket
    const { untilEqualsChain } = yield* market.openPage

    const randomMove = (): Move => {
      const token = random.between(1, 25)
      if (random.chance(0.5)) return { token, to: random.between(0, 9) }
      return { token, to: random.between(1, 9), sale: { price: random.between(1, 1000), note: "<i>gm</i>" } }
    }
    const randomBlock = () => Array.from({ length: random.between(0, 3) }, randomMove)

    const changeChain = () => {
      if (market.height() > 4 && random.chance(0.6)) market.reorganise(random.between(1, 4), randomBlock)
      for (let left = random.between(1, 2); left > 0; left--) market.mine(...randomBlock())
    }

    const storedOwners = () => market.sql("select * from owners order by cast(token as integer)")

    /** Waits until the table has the chain's owners. Before the second release it has no prices. */
    const untilOwnersAreRight = (program: Process, columns: ReadonlyArray<string>) => {
      const cells = (rows: ReadonlyArray<Record<string, unknown>>) =>
        rows.map((row) => columns.map((name) => row[name]))
      return program.waitUntil("the table equals the chain", () => {
        try {
          return isDeepStrictEqual(cells(storedOwners()), cells(market.ownersOnChain()))
        } catch {
          // The program has not created its tables yet.
          return false
        }
      })
    }

    /** Runs the program through some changes of the chain, kills it while it has more to read, and changes the chain again. */
    const runAndKill = Effect.fnUntraced(function* (columns: ReadonlyArray<string>) {
      const program = yield* market.launch()
      for (let round = 0; round < ROUNDS_PER_KILL; round++) {
        changeChain()
        yield* untilOwnersAreRight(program, columns)
      }
      const movesBefore = market.sql("select id from moves")
      changeChain()
      market.mine(...Array.from({ length: 20 }, randomMove))
      yield* program.waitUntil(
        "it stores more",
        () => !isDeepStrictEqual(market.sql("select id from moves"), movesBefore),
      )
      yield* program.kill
      changeChain()
    })

    const secondRelease = readFileSync(join(market.cwd, "monitors.ts"), "utf8")
    const firstRelease = secondRelease.replace("[transfers, sales]", "[transfers]")
    assert.notStrictEqual(firstRelease, secondRelease)

    // Only a rebuild can find the price of this token, and the backfilled sale of the other must not undo its gift.
    market.mine({ token: 98, to: 1, sale: { price: 5, note: "" } }, { token: 99, to: 1, sale: { price: 6, note: "" } })
    market.mine({ token: 99, to: 2 })
    for (let empty = 0; empty < 4; empty++) market.mine()
    yield* writeFiles(market.cwd, { "monitors.ts": firstRelease })
    yield* runAndKill(["token", "owner"])
    yield* runAndKill(["token", "owner"])

    yield* writeFiles(market.cwd, { "monitors.ts": secondRelease })
    yield* runAndKill(["token", "owner", "price"])

    yield* writeFiles(market.cwd, { "repair.ts": BACKFILL })
    const repair = yield* market.launch("repair.ts")
    expect(yield* repair.ended, repair.output.stderr).toBe(0)

    yield* runAndKill(["token", "owner", "price"])
    yield* untilOwnersAreRight(yield* market.launch(), ["token", "owner", "price"])
    yield* untilEqualsChain
    expect(storedOwners()).toEqual(market.ownersOnChain())
  }),
)
