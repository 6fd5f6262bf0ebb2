/* What an action can rely on with every client. */
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Cause, Clock, Effect, Fiber, Latch, Metric } from "effect"
import { TestClock } from "effect/testing"
import { Action, EventStore, layerSqlite } from "../../../../core/index.ts"
import { currentTroubles } from "../../../../core/plugin/trouble.ts"
import { nameIn } from "../../../support/postgres.ts"
import { temporaryFolder } from "../../../support/process.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { AT_ONCE, Noted, storeBacklog, Transfers, writeMatch } from "../contract/fixtures.ts"
import { type Databases, start } from "../program.ts"
import { CUT_WRITERS, type Ledgers } from "./fixture.ts"
import { add, handlerFor, type Ledger, type Library } from "./libraries.ts"

export const storeAt = (url: string): Databases => ({
  name: "program",
  storage: layerSqlite({ path: ":memory:" }),
  store: EventStore.postgres(`${url}?schema=Our-Events`),
})

/** An action that adds 1 to the account that its event names, and then does `afterwards`. */
export const crediting = (
  ledger: Ledger,
  afterwards = async (_tx: any, _run: number): Promise<unknown> => null,
  policy = {},
) => {
  let runs = 0
  return Action.make({
    name: "credit",
    on: Noted,
    client: ledger.client,
    retry: AT_ONCE,
    run: handlerFor(ledger, async ({ tx, event }) => {
      await add(ledger, tx, event.payload.text, 1)
      await afterwards(tx, ++runs)
    }),
    ...policy,
  })
}

export const reasonOf = <R>(failing: Effect.Effect<unknown, unknown, R>) =>
  Effect.map(Effect.flip(Effect.sandbox(failing)), (cause) => String(Cause.squash(cause)))

/** A clock for the runner, which passes only while the test waits for something. */
export const makeTime = Effect.map(TestClock.make(), (clock) => ({
  given: Effect.provideService(Clock.Clock, clock),
  pass: clock.adjust,
  passUntil: (what: string, condition: Effect.Effect<boolean, unknown>) =>
    waitFor(what, Effect.andThen(clock.adjust(250), condition), Boolean),
}))

/** Declares the tests of one library. */
export const clientContract = ({ connect, open, postgres }: Ledgers, library: Library): void => {
  it.live("loses no change of runs that contend for a row, and a failing run fails no other", () =>
    Effect.gen(function* () {
      const { ledger, url, sql, balances } = yield* open(library, 6)
      yield* sql("alter table accounts add constraint frozen check (id = 'a' or balance = 0)")
      const { actions, until } = yield* start(storeAt(url), [
        crediting(ledger, undefined, { retry: { maxAttempts: 1 } }),
      ])
      yield* Effect.forEach([..."aaaabaaaa"], (text) => actions.emit(Noted, { text }), { concurrency: "unbounded" })
      yield* until("succeeded", "credit", 8)
      const { reason } = yield* until("failed", "credit")
      assert.strictEqual(reason, 'new row for relation "accounts" violates check constraint "frozen"')
      assert.deepStrictEqual(yield* balances, [8, 0])
    }),
  )

  it.live("commits batches of events and of payments, apart from the one event that fails", () =>
    Effect.gen(function* () {
      const { ledger, url, sql, balances } = yield* open(library)
      yield* sql("alter table accounts add constraint frozen check (id = 'a' or balance = 0)")
      const sizes: Array<number> = []
      const adding = (amount: number) =>
        handlerFor(ledger, async ({ tx, events }) => {
          sizes.push(events.length)
          for (const { payload } of events) await add(ledger, tx, payload.text ?? payload.value, amount)
        })
      const shared = { client: ledger.client, batch: 8, retry: { maxAttempts: 1 } }
      const credit = Action.make({ ...shared, name: "credit", on: Noted, run: adding(1) })
      const databases = { ...storeAt(url), storage: layerSqlite({ path: join(yield* temporaryFolder, "runtime.db") }) }
      const host = yield* storeBacklog(databases, credit, "aaaaaaab")
      yield* Effect.scoped(Effect.andThen(start(databases, [credit]), host.until("failed", "credit")))
      assert.deepStrictEqual(
        [sizes.splice(0), yield* balances],
        [
          [8, 4, 4, 2, 2, 1, 1],
          [7, 0],
        ],
      )

      const book = Action.whileStanding({
        ...shared,
        name: "book",
        on: Transfers,
        apply: adding(10),
        revert: adding(-10),
      })
      const states = new Map([..."uvw"].map((id) => [id, { canonical: true, life: 1 }]))
      for (const [kind, count, balance] of [
        ["match", 3, 37],
        ["retracted", 6, 7],
      ] as const) {
        for (const id of "uvw") yield* writeMatch(host, ["book"], { id, kind, payment: id, value: "a" })
        yield* Effect.scoped(
          Effect.andThen(
            start(databases, [credit, book], { states, settings: { retentionMs: Date.now() } }),
            host.until("succeeded", "book", count),
          ),
        )
        assert.deepStrictEqual([sizes.splice(0), yield* balances], [[3], [balance, 0]])
      }
    }),
  )

  it.live("frees its locks when it outlasts its timeout, and writes nothing afterwards", () =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open(library)
      const [hangs, mayGoOn, late] = [0, 1, 2].map(() => Promise.withResolvers<unknown>())
      const slow = crediting(
        ledger,
        async (tx, run) => {
          if (run > 1) return
          hangs!.resolve(null)
          await mayGoOn!.promise
          await Promise.try(() => ledger.write(tx, "b", 7)).then(() => late!.resolve("written"), late!.resolve)
        },
        { retry: { ...AT_ONCE, maxAttempts: 100 } },
      )
      const time = yield* makeTime
      const { actions } = yield* time.given(start(storeAt(url), [slow]))
      yield* time.given(actions.emit(Noted, { text: "a" }))
      yield* wait(() => hangs!.promise)
      yield* time.pass(slow.timeoutMs)
      yield* time.passUntil("the next run has succeeded", Effect.map(actions.count({ state: "succeeded" }), Boolean))
      mayGoOn!.resolve(null)
      assert.notStrictEqual(yield* wait(() => late!.promise), "written")
      assert.deepStrictEqual(yield* balances, [1, 0])
    }),
  )

  it.live("writes once if it loses its connection before a write, before the commit, or after it", () =>
    Effect.gen(function* () {
      const { ledger, url, sql, balances } = yield* open(library)
      const cut = sql(CUT_WRITERS)
      let losesAnswer = false
      const transaction: Ledger["client"]["transaction"] = async (work) => {
        await ledger.client.transaction(work)
        if (losesAnswer) throw Object.assign(new Error("read ECONNRESET"), { code: "ECONNRESET" })
      }
      const action = crediting({ ...ledger, client: { ...ledger.client, transaction } }, async (tx, run) => {
        if (run <= 2) assert.lengthOf(await Effect.runPromise(cut), 1)
        if (run === 1) await ledger.write(tx, "b", 7)
        losesAnswer = run === 3
      })
      const { actions, until } = yield* start(storeAt(url), [action])
      yield* actions.emit(Noted, { text: "a" })
      yield* until("succeeded", "credit")
      assert.isTrue(losesAnswer)
      assert.deepStrictEqual(yield* balances, [1, 0])
    }),
  )

  it.live("gets an event of the program's own transaction only if that commits", () =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open(library)
      const { actions, until } = yield* start(storeAt(url), [crediting(ledger)])
      const emit = (text: string, tx: unknown) => actions.emit(Noted, { text }, { client: ledger.client, tx })
      const rolledBack = ledger.transaction((tx) => Effect.andThen(emit("b", tx), Effect.fail("no funds")))
      assert.strictEqual(yield* reasonOf(wait(() => rolledBack)), "no funds")
      assert.match(yield* reasonOf(emit("b", undefined)), /pass client and tx together|outside a transaction/)
      const misplaced = ledger.transaction((tx) => actions.emit(Noted, { text: "b" }, tx ?? ({ trx: tx } as never)))
      assert.include(yield* reasonOf(wait(() => misplaced)), "as { client, tx }")
      yield* wait(() => ledger.transaction((tx) => emit("a", tx)))
      yield* until("succeeded", "credit")
      assert.lengthOf((yield* actions.list({})).deliveries, 1)
      assert.deepStrictEqual(yield* balances, [1, 0])
    }),
  )

  it.live("is refused at the start in a wrong database, and without a right until the advice is followed", () =>
    Effect.gen(function* () {
      const { url, sql, balances } = yield* open(library)
      const elsewhere = yield* connect(library, postgres.server.url("postgres"))
      assert.include(
        yield* reasonOf(start(storeAt(url), [crediting(elsewhere)])),
        `action "credit" is connected to the database "postgres", but the event store is in "${nameIn(url)}"`,
      )
      const role = `${nameIn(url)}_ledger`
      yield* sql(`create role ${role} login password 'ledger'; grant all on accounts to ${role}`)
      const limited = yield* connect(library, Object.assign(new URL(url), { username: role, password: "ledger" }).href)
      const starting = start(storeAt(url), [crediting(limited)])
      const refusal = yield* reasonOf(starting)
      assert.include(refusal, `its role ${role} has no right of usage on the schema`)
      const grant = sql(/grant .*;/.exec(refusal)![0])
      yield* grant
      const { actions, until } = yield* starting

      yield* sql(`revoke insert on "Our-Events".blockwatcher_handled_deliveries from ${role}`)
      assert.include(yield* reasonOf(starting), "no right of insert on blockwatcher_handled_deliveries")
      yield* actions.emit(Noted, { text: "a" })
      const { id, reason } = yield* until("failed", "credit")
      assert.include(reason, "permission denied for table blockwatcher_handled_deliveries")
      yield* Effect.andThen(grant, actions.retry(id))
      yield* until("succeeded", "credit")
      assert.deepStrictEqual(yield* balances, [1, 0])
    }),
  )

  it.live("waits with a fault while its pool is full, and uses up no attempt", () =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open(library, 1)
      const time = yield* makeTime
      const action = crediting(ledger, undefined, { retry: { maxAttempts: 1 }, timeoutMs: 3_600_000 })
      const starting = time.given(start(storeAt(url), [action]))
      const { actions } = yield* starting
      // With cls-hooked, a latch would resume this test inside the request's transaction.
      const [isFull, mayEnd] = [Promise.withResolvers<void>(), yield* Latch.make()]
      const request = ledger.transaction(() => Effect.andThen(Effect.sync(isFull.resolve), mayEnd.await))
      yield* Effect.addFinalizer(() => mayEnd.open)
      yield* wait(() => isFull.promise)
      yield* time.given(actions.emit(Noted, { text: "a" }))
      const second = yield* Effect.forkChild(reasonOf(starting))
      const reason = Effect.map(actions.list({}), ({ deliveries }) => deliveries[0]!.reason)
      yield* time.passUntil(
        "both gave up",
        Effect.map(reason, (text) => Boolean(text && second.pollUnsafe())),
      )
      for (const text of [yield* reason, yield* Fiber.join(second)]) assert.include(text, "its pool is full")
      assert.deepInclude((yield* currentTroubles)[0], { cause: "action_lacks_connection" })
      yield* Effect.andThen(
        mayEnd.open,
        wait(() => request),
      )
      yield* time.passUntil("it has succeeded", Effect.map(actions.count({ state: "succeeded" }), Boolean))
      assert.deepStrictEqual(yield* balances, [1, 0])
      assert.isEmpty(yield* currentTroubles)
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
  )
}
