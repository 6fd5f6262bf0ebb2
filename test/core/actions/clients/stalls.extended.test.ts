import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { Action } from "../../../../core/index.ts"
import { nameIn } from "../../../support/postgres.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { Noted, storeBacklog, Transfers, writeMatch } from "../contract/fixtures.ts"
import { start, type Started } from "../program.ts"
import { crediting, reasonOf, storeAt } from "./contract.ts"
import { ledgers } from "./fixture.ts"
import { add } from "./libraries.ts"

const { connect, open } = ledgers()

const RUNS = '"Our-Events".blockwatcher_runs'
const PATIENT = { maxAttempts: 1_000_000, initialBackoffMs: 5, maxBackoffMs: 200 }

/** Waits for the fault of a delivery that keeps failing, and returns its reason. Fails after far too many runs. */
const untilFailing = Effect.fnUntraced(function* ({ actions }: Started, runs: () => number) {
  const [fault] = yield* waitFor("there is a fault", actions.stuck, (all) => all.length > 0 || runs() > 100)
  assert.strictEqual(fault?.cause, "action_failing")
  const [, id] = /delivery (\S+)/.exec(fault!.text)!
  return (yield* actions.get(id!)).reason!
})

/** A ledger whose client has a role from which a policy hides the rows of a table, at first all of them. */
const hiding = Effect.fnUntraced(function* (table: string) {
  const { url, sql, balances } = yield* open("pg")
  const role = `${nameIn(url)}_ledger`
  yield* sql(`create role ${role} login password 'ledger'; grant all on accounts to ${role}`)
  const ledger = yield* connect("pg", Object.assign(new URL(url), { username: role, password: "ledger" }).href)
  yield* sql(/grant .*;/.exec(yield* reasonOf(start(storeAt(url), [crediting(ledger)])))![0])
  yield* sql(`alter table ${table} enable row level security; create policy ours on ${table} using (false)`)
  const showOnly = (condition: string) => sql(`alter policy ours on ${table} using (${condition})`)
  return { databases: storeAt(url), ledger, balances, showOnly }
})

it.live("runs that a policy keeps fencing off raise a fault, and credit once when it is mended", () =>
  Effect.gen(function* () {
    const { databases, ledger, balances, showOnly } = yield* hiding(RUNS)
    let runs = 0
    const started = yield* start(databases, [crediting(ledger, async () => runs++, { retry: PATIENT })])
    yield* started.actions.emit(Noted, { text: "a" })
    assert.match(yield* untilFailing(started, () => runs), /without progress.*row-level security/)
    yield* showOnly("true")
    yield* started.until("succeeded", "credit")
    assert.deepStrictEqual(yield* balances, [1, 0])
    assert.isEmpty(yield* started.actions.stuck)
  }),
)

it.live("a batch that one delivery keeps fencing off is split, and only that one uses an attempt", () =>
  Effect.gen(function* () {
    const { databases, ledger, balances, showOnly } = yield* hiding('"Our-Events".blockwatcher_action_deliveries')
    let runs = 0
    const credit = Action.make({
      name: "credit",
      on: Noted,
      client: ledger.client,
      batch: 8,
      retry: { maxAttempts: 1 },
      run: async ({ tx, events }) => {
        runs++
        for (const { payload } of events) await add(ledger, tx, payload.text, 1)
      },
    })
    const host = yield* storeBacklog(databases, credit, "aaabaaaa")
    yield* showOnly("pk <> 4")
    yield* start(databases, [credit])
    const failed = host.actions.list({ state: "failed" })
    const { deliveries } = yield* waitFor("one fails", failed, (page) => page.deliveries.length > 0 || runs > 100)
    assert.lengthOf(deliveries, 1)
    yield* host.until("succeeded", "credit", 7)
    assert.deepStrictEqual(yield* balances, [7, 0])
  }),
)

/** Makes each insert or update of a table of the store fail like a conflict. Returns how often that has happened. */
const conflicting = Effect.fnUntraced(function* (sql: Started["sql"], table: string) {
  yield* sql(`create sequence public.conflicts;
    create function public.conflict() returns trigger language plpgsql
      as $$ begin perform nextval('public.conflicts'); raise serialization_failure; end $$;
    create trigger conflict before insert or update on ${table} for each row execute function public.conflict()`)
  return Effect.map(sql("select last_value from public.conflicts"), ([row]) => Number(row.last_value))
})

it.live("a delivery whose records cannot be written fails in the end, although it needs no run", () =>
  Effect.gen(function* () {
    const { url } = yield* open("pg")
    const states = new Map(["x", "y"].map((id) => [id, { canonical: true, life: 1 }]))
    const book = Action.whileStanding({
      on: Transfers,
      retry: { maxAttempts: 1 },
      apply: async () => {},
      revert: async () => {},
    })
    const started = yield* start(storeAt(url), [book], { states, settings: { retentionMs: Date.now() } })
    yield* writeMatch(started, ["transfers"], { id: "x", payment: "p" })
    yield* started.until("succeeded", "transfers")
    const conflicts = yield* conflicting(started.sql, '"Our-Events".blockwatcher_applied_matches')
    yield* writeMatch(started, ["transfers"], { id: "y", payment: "p" })
    const [{ deliveries }] = yield* waitFor(
      "it fails",
      Effect.zip(started.actions.list({ state: "failed" }), conflicts),
      ([page, count]) => page.deliveries.length > 0 || count > 30,
    )
    assert.match(deliveries[0]?.reason ?? "", /without progress.*serialization/)
  }),
)

it.live("claims that keep conflicting fail their background job", () =>
  Effect.gen(function* () {
    const { url } = yield* open("pg")
    const lines: Array<string> = []
    const started = yield* start(storeAt(url), [Action.make({ name: "credit", on: Noted, run: async () => {} })]).pipe(
      Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
    )
    const conflicts = yield* conflicting(started.sql, RUNS)
    yield* started.actions.emit(Noted, { text: "a" })
    const hasFailed = () => lines.some((line) => line.includes("could not run actions"))
    yield* waitUntil(
      "the job fails",
      Effect.map(conflicts, (count) => hasFailed() || count > 40),
    )
    assert.isTrue(hasFailed())
    yield* started.sql(`drop trigger conflict on ${RUNS}`)
    yield* started.until("succeeded", "credit")
  }),
)
