import { assert } from "@effect/vitest"
import { Clock, Effect, Latch, Logger, Metric, Option, Stream } from "effect"
import { TestClock } from "effect/testing"
import { Action, type InBatch, type StandingContext } from "../../../../core/actions/define/action.ts"
import type { MatchState } from "../../../../core/storage/events.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { Account, Credit, type Databases, start, type Started } from "../program.ts"
import { AT_ONCE, type MatchOf, Noted, storeBacklog, type Test, Transfers, writeMatch } from "./fixtures.ts"

/** An action that credits each event's text in batches of 8, and then does `afterwards`. `runs` has the texts of each run. */
const booking = (afterwards: (texts: string) => Effect.Effect<unknown, unknown> = () => Effect.void, policy = {}) => {
  const runs: Array<string> = []
  const action = Action.make({
    name: "book",
    on: Noted,
    batch: 8,
    retry: { maxAttempts: 1 },
    ...policy,
    run: ({ em, events }) => {
      const texts = events.map(({ payload }) => payload.text)
      runs.push(texts.join(""))
      for (const [i, { id }] of events.entries()) em.create(Credit, { id, amount: texts[i]! })
      return afterwards(texts.join(""))
    },
  })
  return { runs, action }
}

const credited = ({ sql }: Started) =>
  Effect.map(sql("select amount from credits order by amount"), (rows) => rows.map(({ amount }) => amount).join(""))

const usedAttempts = ({ actions }: Started) =>
  Effect.map(actions.list({}), ({ deliveries }) => deliveries.reduce((sum, { attempts }) => sum + attempts, 0))

const failingWith = (text: string) => (texts: string) => (texts.includes(text) ? Effect.fail("bad") : Effect.void)

/** A ledger in batches that adds each match's value to one account. `runs` has the sign and the matches of each run. */
const ledgerOn = Effect.fnUntraced(function* (databases: Databases) {
  const runs: Array<string> = []
  const states = new Map<string, MatchState>()
  const change =
    (sign: "+" | "-") =>
    async ({ em, events }: InBatch<StandingContext<typeof Transfers>>) => {
      runs.push(sign + events.map(({ matchId }) => matchId).join(""))
      const account = (await em.findOne(Account, "a")) ?? em.create(Account, { id: "a", balance: "0" })
      account.balance = `${events.reduce((sum, { payload }) => sum + Number(sign + payload.value), Number(account.balance))}`
    }
  const definition = { name: "book", formerly: ["credit"], on: Transfers, batch: 100 }
  const action = Action.whileStanding({ ...definition, apply: change("+"), revert: change("-") })
  const settings = { retentionMs: Date.now() }
  const host = yield* start(databases, [action], { settings: { ...settings, concurrency: 0 } })
  const open = host.runtimeSql("select pk from blockwatcher_action_deliveries where state <> 'succeeded'")
  return {
    runs,
    host,
    happen: (match: MatchOf, names = ["book"]) => {
      states.set(match.id, { canonical: match.kind !== "retracted", life: match.life ?? 1 })
      return writeMatch(host, names, { createdAt: Date.now(), ...match })
    },
    /** Runs all deliveries in so many processes, and gives the balance. */
    settle: (processes = 1) =>
      Effect.all(
        Array.from({ length: processes }, () => start(databases, [action], { states, settings })),
        { concurrency: "unbounded" },
      ).pipe(
        Effect.andThen(waitFor("all have succeeded", open, (rows) => rows.length === 0)),
        Effect.scoped,
        Effect.andThen(host.sql("select balance from accounts")),
        Effect.map(([account]) => Number(account.balance)),
      ),
  }
})

/** The part of the contract about the option `batch`. */
export const batches = (test: Test): void => {
  test("a batch has the oldest events of one tenant, never waits to fill, and counts as one run", (databases) =>
    Effect.gen(function* () {
      const { runs, action } = booking()
      const host = yield* storeBacklog(databases, action, "abcdefghij")
      for (const [text, tenant] of ["k1", "l2", "m1"])
        yield* host.actions.emit(Noted, { text: text! }, { tenant: tenant! })
      yield* Effect.scoped(Effect.andThen(start(databases, [action]), host.until("succeeded", "book", 13)))
      assert.deepStrictEqual(runs, ["abcdefgh", "ij", "km", "l"])
      assert.strictEqual(yield* credited(host), "abcdefghijklm")
      const counter = (yield* Metric.snapshot).find(({ id }) => id === "blockwatcher_action_runs_total")
      assert.deepInclude(counter!.state, { count: 4 })
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))

  test("a batch that fails is halved, and only the event that fails alone uses an attempt", (databases) =>
    Effect.gen(function* () {
      const { runs, action } = booking(failingWith("c"))
      const host = yield* storeBacklog(databases, action, "abcdefgh")
      yield* start(databases, [action])
      yield* host.until("succeeded", "book", 7)
      assert.deepInclude(yield* host.until("failed", "book"), { attempts: 1, payload: { text: "c" } })
      assert.deepStrictEqual(runs, ["abcdefgh", "abcd", "ab", "cd", "c", "d", "efgh"])
      assert.deepStrictEqual([yield* credited(host), yield* usedAttempts(host)], ["abdefgh", 1])
    }))

  test("no run sees what an earlier run has changed in a payload", (databases) =>
    Effect.gen(function* () {
      const action = Action.make({
        name: "book",
        on: Noted,
        batch: 4,
        retry: { maxAttempts: 1 },
        run: ({ em, events }) => {
          for (const { id, payload } of events)
            em.create(Credit, { id, amount: Object.assign(payload, { text: `${payload.text}!` }).text })
          return failingWith("d")(events.map(({ payload }) => payload.text).join(""))
        },
      })
      const host = yield* storeBacklog(databases, action, "abcd")
      yield* start(databases, [action])
      yield* host.until("succeeded", "book", 3)
      assert.strictEqual(yield* credited(host), "a!b!c!")
    }))

  test("an event with a duplicate key halves its batch at once", (databases) =>
    Effect.gen(function* () {
      const { runs, action } = booking()
      const host = yield* storeBacklog(databases, action, "abcd")
      const { event } = (yield* host.actions.list({})).deliveries[3]!
      yield* host.sql(`insert into credits (id, amount) values ('${event}', 'z')`)
      yield* start(databases, [action])
      yield* waitUntil("it runs alone", () => runs.includes("d"))
      assert.deepStrictEqual(runs.slice(0, 5), ["abcd", "ab", "cd", "c", "d"])
    }))

  test("an event whose commit looks like a lost connection halves its batch", (databases) =>
    Effect.gen(function* () {
      // PostgreSQL answers a NUL in a statement with an error of the connection's class.
      const { action } = booking()
      const host = yield* storeBacklog(databases, action, "abc\0")
      yield* start(databases, [action], { settings: { drainTimeoutMs: 0 } })
      yield* waitFor("the others are credited", credited(host), (texts) => texts.endsWith("abc"))
    }))

  test("a stop gives back the parts of a batch that have not run, without starting them", (databases) =>
    Effect.gen(function* () {
      const { runs, action } = booking(() => Effect.never)
      const host = yield* storeBacklog(databases, action, "")
      for (const text of "abc") yield* host.actions.emit(Noted, { text }, { tenant: text })
      const started = start(databases, [action], { settings: { drainTimeoutMs: 0 } })
      yield* Effect.scoped(Effect.andThen(started, () => waitUntil("a part runs", () => runs.length === 1)))
      const left = yield* host.sql("select distinct state, due from blockwatcher_action_deliveries")
      assert.deepStrictEqual([runs, left.map(({ state }) => state)], [["a"], ["waiting"]])
    }))

  test("the parts of a batch whose lease is lost do not run", (databases) =>
    Effect.gen(function* () {
      const mayEnd = yield* Latch.make()
      const { runs, action } = booking(() => mayEnd.await)
      const clock = yield* TestClock.make()
      const timed = Effect.provideService(Clock.Clock, clock)
      const host = yield* timed(storeBacklog(databases, action, ""))
      for (const text of "abcd") yield* timed(host.actions.emit(Noted, { text }, { tenant: text }))
      yield* timed(start(databases, [action]))
      yield* waitUntil("a part runs", () => runs.length === 1)
      yield* host.sql(`update blockwatcher_action_deliveries set state = 'cancelled', holder = null
        where pk - (select min(pk) from blockwatcher_action_deliveries) in (1, 2)`)
      yield* Effect.all([clock.adjust("10 seconds"), mayEnd.open, host.until("succeeded", "book", 2)])
      assert.deepStrictEqual(runs, ["a", "d"])
    }))

  test("a batch that fails only as a whole is logged", (databases) =>
    Effect.gen(function* () {
      const log: Array<string> = []
      const { action } = booking(failingWith("abcd"))
      const host = yield* storeBacklog(databases, action, "abcd")
      yield* Effect.provide(
        start(databases, [action]),
        Logger.layer([Logger.make(({ message }) => log.push(String(message)))]),
      )
      yield* waitUntil("it is logged", () => log.some((line) => /batch of 4 .* although its parts .*bad/.test(line)))
      assert.deepStrictEqual([yield* credited(host), yield* usedAttempts(host)], ["abcd", 0])
    }))

  test("after a timeout the events run singly, and those that wait keep their leases", (databases) =>
    Effect.gen(function* () {
      const mayEnd = yield* Latch.make()
      const { runs, action } = booking((texts) => (texts.includes("a") ? mayEnd.await : Effect.void))
      const clock = yield* TestClock.make()
      const timed = Effect.provideService(Clock.Clock, clock)
      const host = yield* timed(storeBacklog(databases, action, "abcd"))
      yield* timed(start(databases, [action]))
      const leases = host.sql("select distinct lease_until from blockwatcher_action_deliveries")
      yield* waitUntil("the batch runs", () => runs.length === 1)
      const [first] = yield* leases
      yield* clock.adjust(action.timeoutMs)
      yield* waitUntil("the first event runs", () => runs.length === 2)
      assert.deepStrictEqual(
        (yield* leases).map(({ lease_until }) => lease_until - first.lease_until),
        [action.timeoutMs],
      )
      yield* Effect.andThen(mayEnd.open, host.until("succeeded", "book", 4))
      assert.deepStrictEqual(runs, ["abcd", ..."abcd"])
    }))

  test("a batch that has lost one lease commits nothing, and gives the other events back", (databases) =>
    Effect.gen(function* () {
      const mayEnd = yield* Latch.make()
      const { runs, action } = booking(() => mayEnd.await)
      const host = yield* storeBacklog(databases, action, "abcd")
      yield* start(databases, [action])
      yield* waitUntil("the batch runs", () => runs.length === 1)
      yield* host.sql(`update blockwatcher_action_deliveries set state = 'cancelled', holder = null
        where pk = (select min(pk) + 1 from blockwatcher_action_deliveries)`)
      yield* Effect.andThen(mayEnd.open, host.until("succeeded", "book", 3))
      assert.deepStrictEqual([runs, yield* credited(host), yield* usedAttempts(host)], [["abcd", "acd"], "acd", 0])
    }))

  test("events that have failed before run together, but apart from new ones", (databases) =>
    Effect.gen(function* () {
      const { runs, action } = booking(undefined, { retry: AT_ONCE })
      const host = yield* storeBacklog(databases, action, "abcdef")
      yield* host.sql(
        "update blockwatcher_action_deliveries set attempts = (pk - (select min(pk) from blockwatcher_action_deliveries)) % 3",
      )
      yield* Effect.andThen(start(databases, [action]), host.until("succeeded", "book", 6))
      assert.sameMembers(runs, ["ad", "bcef"])
    }))

  test("a batch runs whole after one kill, and shrinks to lone suspects after more", (databases) =>
    Effect.gen(function* () {
      for (const [reader, expected] of [
        [null, ["abc"]],
        [-100, ["ab", "c"]],
        [-200, ["a", "b", "c"]],
      ] as const) {
        const { runs, action } = booking(undefined, { batch: 64 })
        const host = yield* storeBacklog(databases, action, "abc")
        yield* host.sql(`update blockwatcher_action_deliveries set state = 'running', lease_until = 1, reader = ${reader}
          where state = 'waiting'`)
        const open = host.sql("select pk from blockwatcher_action_deliveries where state <> 'succeeded'")
        yield* Effect.scoped(
          Effect.andThen(
            start(databases, [action]),
            waitFor("all have run", open, (rows) => rows.length === 0),
          ),
        )
        assert.deepStrictEqual(runs, [...expected])
      }
    }))

  test("a batch has at most one event for each key", (databases) =>
    Effect.gen(function* () {
      const { runs, action } = booking(undefined, { oneAtATime: ({ payload }: any) => payload.text.toLowerCase() })
      const host = yield* storeBacklog(databases, action, "aAbcC")
      yield* Effect.andThen(start(databases, [action]), host.until("succeeded", "book", 5))
      assert.deepStrictEqual(runs, ["abc", "AC"])
    }))

  test("the one cause of a batch is the parent of its span, and several are links", (databases) =>
    Effect.gen(function* () {
      const places: Array<unknown> = []
      const notePlace = Effect.map(Effect.currentSpan, ({ parent, links }) =>
        places.push([Option.getOrNull(parent)?.spanId[0], ...links.map(({ span }) => span.spanId[0])]),
      )
      const { action } = booking(() => notePlace, { batch: 2 })
      const host = yield* storeBacklog(databases, action, "aabc")
      for (const text of "abc")
        yield* host.sql(`update blockwatcher_events set traceparent = '00-${text.repeat(32)}-${text.repeat(16)}-01'
          where payload like '%"${text}"%'`)
      yield* Effect.andThen(start(databases, [action]), host.until("succeeded", "book", 4))
      assert.deepStrictEqual(places, [["a"], [undefined, "b", "c"]])
    }))

  test("a reader of changes misses none of the largest batch", (databases) =>
    Effect.gen(function* () {
      const action = Action.make({ name: "book", on: Noted, batch: 1000, run: () => Effect.void })
      const spread = Action.make({
        name: "spread",
        on: Transfers,
        run: ({ emit }) => Effect.replicateEffect(emit(Noted, { text: "" }), 1000),
      })
      const started = yield* start(databases, [action, spread])
      const mayRead = yield* Latch.make()
      let seen = 0
      const read = Stream.runForEach(started.actions.changes, () => Effect.map(mayRead.await, () => seen++))
      yield* Effect.forkScoped(read, { startImmediately: true })
      yield* writeMatch(started, ["spread"], { id: "m" })
      yield* waitFor("all have run", started.actions.count({ state: "succeeded" }), (count) => count === 1001)
      yield* mayRead.open
      yield* waitUntil("all changes are read", () => seen === 2002)
    }))

  test("applies and reverts run apart, and a payment counts once for twin monitors and under two names", (databases) =>
    Effect.gen(function* () {
      const { runs, happen, settle } = yield* ledgerOn(databases)
      for (const id of "abcdef") {
        yield* happen({ id, payment: id }, ["credit", "book"])
        yield* happen({ id: id.toUpperCase(), payment: id }, ["credit"])
      }
      assert.strictEqual(yield* settle(), 6)
      // The payments of d, e and f still stand by their twins.
      for (const id of "aAbBcCdef") yield* happen({ id, payment: id.toLowerCase(), kind: "retracted" })
      for (const id of "gh") yield* happen({ id, payment: id, value: "10" })
      assert.strictEqual(yield* settle(), 23)
      assert.deepStrictEqual(runs.map((run) => [...run].toSorted().join("")).toSorted(), ["+abcdef", "+gh", "-abc"])
    }))

  test("two matches that change the record of one payment are not in one run", (databases) =>
    Effect.gen(function* () {
      const { happen, settle } = yield* ledgerOn(databases)
      for (const id of "abcdef") yield* happen({ id, payment: id })
      yield* settle()
      // The second lives have no payment, so a claim cannot tell that they concern the records of their twins.
      for (const id of "abcdef") {
        yield* happen({ id, life: 2 })
        yield* happen({ id: id.toUpperCase(), payment: id })
      }
      assert.strictEqual(yield* settle(), 6)
    }))

  test("two processes keep a balance exact, without an attempt", (databases) =>
    Effect.gen(function* () {
      const { host, happen, settle } = yield* ledgerOn(databases)
      const ids = Array.from({ length: 30 }, (_, i) => `m${i}`)
      for (const twin of "xy") for (const id of ids) yield* happen({ id: id + twin, payment: id })
      assert.strictEqual(yield* settle(2), 30)
      for (const twin of "xy")
        for (const id of ids.slice(10)) yield* happen({ id: id + twin, payment: id, kind: "retracted" })
      assert.deepStrictEqual([yield* settle(2), yield* usedAttempts(host)], [10, 0])
    }))
}
