/* Batches become smaller when they conflict or time out. */
import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect, Latch } from "effect"
import { TestClock } from "effect/testing"
import { Action, EventStore, fromMikroOrm, layerPostgres } from "../../../../core/index.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { nameIn } from "../../../support/postgres.ts"
import { wait, waitFor, waitUntil } from "../../../support/wait.ts"
import { Noted, storeBacklog } from "../contract/fixtures.ts"
import { type Databases, entities, prepare, start } from "../program.ts"
import { Account, ALICE, banks, BOB } from "./bank.ts"

const postgres = postgresServer()
const openBank = banks(postgres)

it.live.each(["em", "tx"] as const)("a batch that writes through %s is halved after its second conflict", (means) =>
  Effect.gen(function* () {
    const { orm, sql, reset, work } = yield* openBank()
    yield* reset
    const busyWriter = sql(`update accounts set version = version + 1 where id = '${ALICE}'`)
    const deposits = [ALICE, BOB, BOB, BOB, BOB, BOB, BOB, BOB].map((account) => ({ account, amount: 1 }))
    const { sizes, attempts, log } = yield* work(
      {
        batch: 1000,
        client: means === "tx" ? fromMikroOrm(orm, { isolation: "repeatable read" }) : undefined,
        run: async (transfers, given) => {
          for (const { account, amount } of transfers) {
            const found = await given[means].findOneOrFail(Account, account)
            found.balance += amount
          }
          // Only a run of one or two events fits between two changes of the busy account.
          if (transfers.length > 2) await Effect.runPromise(busyWriter)
        },
      },
      deposits,
    )
    assert.deepStrictEqual(sizes, [8, 8, 4, 4, 2, 2, 4])
    assert.strictEqual(attempts, 0)
    assert.deepStrictEqual(yield* sql("select sum(balance)::int as total from accounts"), [{ total: 308 }])
    assert.isTrue(log.some((line) => line.includes("conflicted with other changes")))
  }),
)

it.live("the next batch of a backlog is claimed during a quick run, and waits for its end", () =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    const databases: Databases = {
      name: "runtime",
      storage: layerPostgres({ url }),
      store: EventStore.layerRuntime({ entities, prepare }),
    }
    const mayEnd = yield* Latch.make()
    let runs = 0
    const action = Action.make({
      name: "book",
      on: Noted,
      batch: 8,
      run: () => (++runs === 5 ? mayEnd.await : Effect.void),
    })
    yield* storeBacklog(databases, action, "x".repeat(80))
    // The clock stands still, so all runs are quick.
    const clock = yield* TestClock.make()
    yield* clock.setTime(Date.now())
    yield* Effect.provideService(start(databases, [action]), Clock.Clock, clock)
    const inState = (state: string) =>
      wait(() =>
        postgres.server.execute(nameIn(url), `select from blockwatcher_action_deliveries where state = '${state}'`),
      )
    yield* waitUntil("the fifth run has begun", () => runs === 5)
    yield* waitFor("two batches are claimed", inState("running"), ({ length }) => length === 16)
    assert.strictEqual(runs, 5)
    yield* mayEnd.open
    yield* waitFor("all have succeeded", inState("succeeded"), ({ length }) => length === 80)
  }),
)

/** Runs a backlog in batches of 8 on a test clock, and gives the size of each run. `msOf` says how long a run takes. */
const sizesOf = Effect.fnUntraced(function* (events: number, msOf: (size: number, run: number) => number) {
  const databases: Databases = {
    name: "runtime",
    storage: layerPostgres({ url: yield* postgres.database }),
    store: EventStore.layerRuntime({ entities, prepare }),
  }
  const clock = yield* TestClock.make()
  const timed = Effect.provideService(Clock.Clock, clock)
  const sizes: Array<number> = []
  const sleepers: Array<number> = []
  let handled = 0
  const action = Action.make({
    name: "book",
    on: Noted,
    batch: 8,
    timeoutMs: 100,
    run: Effect.fnUntraced(function* ({ events: { length } }) {
      const ms = msOf(length, sizes.push(length))
      if (ms > 0) {
        sleepers.push(Math.min(ms, 100))
        yield* clock.sleep(Duration.millis(ms))
      }
      handled += length
    }),
  })
  yield* timed(storeBacklog(databases, action, "x".repeat(events)))
  yield* timed(start(databases, [action]))
  while (true) {
    yield* waitUntil("a run waits, or all have ended", () => sleepers.length > 0 || handled === events)
    if (handled === events) return sizes
    yield* clock.adjust(sleepers.shift()!)
  }
})

const SINGLY = [1, 1, 1, 1, 1, 1, 1, 1]

it.live("after a timeout the next batch is half as large, and the size grows back", () =>
  Effect.gen(function* () {
    const sizes = yield* sizesOf(40, (_, run) => (run === 1 ? 200 : 0))
    assert.deepStrictEqual(sizes, [8, ...SINGLY, 4, 5, 7, 8, 8])
  }),
)

it.live("a batch that needs most of its timeout does not grow", () =>
  Effect.gen(function* () {
    const sizes = yield* sizesOf(24, (size) => (size === 1 ? 0 : size * 22))
    assert.deepStrictEqual(sizes, [8, ...SINGLY, 4, 4, 4, 4])
  }),
)
