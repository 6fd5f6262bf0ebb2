import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { launchNode } from "../../../support/process.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { Deposited } from "../contract/fixtures.ts"
import { countPayouts, pay, PAYOUT } from "../contract/keys.ts"
import { start } from "../program.ts"
import { makeTime, reasonOf, storeAt } from "./contract.ts"
import { ledgers } from "./fixture.ts"
import { keyThroughClient } from "./keys.ts"

const fixture = ledgers()

it.live.each([
  { library: "pg", isolation: "serializable" },
  { library: "Prisma", isolation: "repeatable read" },
  { library: "MikroORM", isolation: "read committed" },
] as const)("a key gives one event with %j", ({ library, isolation }) => keyThroughClient(fixture, library, isolation))

it.live("twenty simultaneous emits of a key from two processes pay once, and abort no transaction", () =>
  Effect.gen(function* () {
    const { url, sql, balances, folder } = yield* fixture.open("pg")
    const launch = launchNode([join(import.meta.dirname, "clicks.ts"), url], { cwd: folder, env: {} })
    const both = [yield* launch, yield* launch]
    const untilBoth = (word: string) =>
      Effect.forEach(both, (one) => one.waitUntil(`it has ${word}`, () => one.output.stdout.includes(`${word}\n`)))
    yield* untilBoth("started")
    for (const one of both) yield* one.thaw
    yield* untilBoth("emitted")
    assert.lengthOf(yield* sql("select from blockwatcher_action_deliveries"), 1)
    assert.deepStrictEqual(yield* waitFor("it is paid", balances, ([paid]) => paid !== 0), [1, 10])
  }),
)

it.live("an emit waits for an open transaction with its key, for a limited time, and holds up no other event", () =>
  Effect.gen(function* () {
    const { ledger, url } = yield* fixture.open("pg")
    const started = yield* start(storeAt(url), [pay])
    const emit = (options = {}) => started.actions.emit(Deposited, PAYOUT, { key: "k", ...options })
    const [holds, mayRollBack] = [Promise.withResolvers<unknown>(), Promise.withResolvers<void>()]
    yield* Effect.addFinalizer(() => Effect.sync(mayRollBack.resolve))
    const request = ledger.client.transaction(async (tx) => {
      holds.resolve(await Effect.runPromise(emit({ client: ledger.client, tx })))
      await mayRollBack.promise
      throw new Error("no funds")
    })
    yield* wait(() => holds.promise)

    const time = yield* makeTime
    const untilEnded = (fiber: Fiber.Fiber<unknown, unknown>) =>
      waitFor("the emit has ended", time.pass(10_000), () => fiber.pollUnsafe() !== undefined)
    const refused = yield* Effect.forkChild(time.given(emit()))
    yield* untilEnded(refused)
    assert.include(yield* reasonOf(Fiber.join(refused)), "an open transaction has emitted the same key")

    const waiting = yield* Effect.forkChild(time.given(emit()), { startImmediately: true })
    yield* Effect.andThen(emit({ key: "another" }), started.until("succeeded", "pay"))
    mayRollBack.resolve()
    assert.include(yield* reasonOf(wait(() => request)), "no funds")
    yield* Effect.andThen(untilEnded(waiting), Fiber.join(waiting))
    assert.strictEqual(yield* countPayouts(started), 2)
  }),
)
