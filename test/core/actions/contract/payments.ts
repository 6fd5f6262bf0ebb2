import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Action } from "../../../../core/actions/define/action.ts"
import type { MatchState } from "../../../../core/storage/events.ts"
import { choices, isSoak } from "../../../support/seed.ts"
import { waitFor } from "../../../support/wait.ts"
import { type Databases, start } from "../program.ts"
import { type MatchOf, Noted, type Test, Transfers, writeMatch } from "./fixtures.ts"

/** Starts a ledger that has no key of its own, and notes each change as `+MATCH:VALUE` or `-MATCH:VALUE`. */
const startLedger = Effect.fnUntraced(function* (databases: Databases, processes = 1) {
  const states = new Map<string, MatchState>()
  const action = Action.whileStanding({
    on: Transfers,
    apply: ({ event, emit }) => emit(Noted, { text: `+${event.matchId}:${event.payload.value}` }),
    revert: ({ event, emit }) => emit(Noted, { text: `-${event.matchId}:${event.payload.value}` }),
  })
  const options = { states, settings: { retentionMs: Date.now() } }
  const all = yield* Effect.replicateEffect(start(databases, [action], options), processes)
  const { runtimeSql, sql } = all[0]!
  /** Stores an event, whose delivery waits for `run`. Returns the event's id. */
  const happen = Effect.fnUntraced(function* (match: MatchOf) {
    const { id, life = 1, kind = "match" } = match
    states.set(id, { canonical: kind === "match", life })
    yield* writeMatch(all[0]!, [], { value: `${life}`, createdAt: Date.now(), ...match })
    yield* runtimeSql(`insert into blockwatcher_action_deliveries (event_seq, action, match_id, state, attempts, due, created_at)
      select seq, 'transfers', match_id, 'parked', 0, 0, 0 from blockwatcher_events where id = '${id}-${life}-${kind}'`)
    return `${id}-${life}-${kind}`
  })
  const run = Effect.fnUntraced(function* (...events: ReadonlyArray<string>) {
    yield* runtimeSql(`update blockwatcher_action_deliveries set state = 'failed'
      where event_seq in (select seq from blockwatcher_events where id in ('${events.join("', '")}'))`)
    for (const { actions } of all) yield* actions.retryAll({ states: ["failed"] })
    const open = runtimeSql("select * from blockwatcher_action_deliveries where state not in ('parked', 'succeeded')")
    yield* waitFor("they have run", open, (rows) => rows.length === 0)
  })
  const play = (...matches: ReadonlyArray<MatchOf>) =>
    Effect.forEach(matches, (match) => Effect.flatMap(happen({ payment: "p", ...match }), run))
  const notes = Effect.map(sql("select payload from blockwatcher_events where type = 'noted' order by seq"), (rows) =>
    rows.map(({ payload }): string => JSON.parse(payload).text),
  )
  return { states, happen, run, play, notes, sql }
})

const retraction = (match: MatchOf): MatchOf => ({ ...match, kind: "retracted" })

/** The part of the contract about matches that report one payment. */
export const payments = (test: Test): void => {
  test("a payment is applied once while any of its matches stands, in whatever order they run", (databases) =>
    Effect.gen(function* () {
      const { states, happen, run, notes } = yield* startLedger(databases, 2)
      const random = choices(1)
      const ids = Array.from({ length: isSoak ? 400 : 30 }, (_, i) => `p${i}_`)
      let waiting: Array<string> = []
      for (let round = 0; round < 8; round++) {
        for (const payment of ids.filter(() => random.chance(0.8))) {
          const id = payment + random.between(1, 3)
          const { canonical = false, life = 0 } = states.get(id) ?? {}
          waiting.push(yield* happen(canonical ? retraction({ id, life, payment }) : { id, life: life + 1, payment }))
        }
        const { now = [], later = [] } = Object.groupBy(waiting, () => (random.chance(0.5) ? "now" : "later"))
        yield* run(...now)
        waiting = later
      }
      yield* run(...waiting)
      const written = yield* notes
      for (const payment of ids) {
        const stands = [1, 2, 3].some((match) => states.get(payment + match)?.canonical)
        const changes = written.filter((note) => note.includes(payment)).join("")
        assert.match(changes, stands ? /^(\+([\w:]+)-\2)*\+[\w:]+$/ : /^(\+([\w:]+)-\2)*$/)
      }
    }))

  test("the last retraction reverts the match that was applied, and leaves no record", (databases) =>
    Effect.gen(function* () {
      const { play, notes, sql } = yield* startLedger(databases)
      yield* play({ id: "a", value: "first" }, { id: "b" }, retraction({ id: "a" }))
      assert.deepStrictEqual(yield* notes, ["+a:first"])
      yield* play(retraction({ id: "b" }))
      assert.deepStrictEqual(yield* notes, ["+a:first", "-a:first"])
      assert.isEmpty(yield* sql("select * from blockwatcher_applied_matches"))
    }))

  test("events that merely have a field payment count as a match each", (databases) =>
    Effect.gen(function* () {
      const { play, notes } = yield* startLedger(databases)
      const undeclared = { payment: undefined, fields: { payment: { id: "p" }, payment_id: "p" } }
      yield* play({ id: "a", ...undeclared }, { id: "b", ...undeclared }, retraction({ id: "b", ...undeclared }))
      assert.deepStrictEqual(yield* notes, ["+a:1", "+b:1", "-b:1"])
    }))

  test("a match of a deleted network or a lost database keeps no orphan applied", (databases) =>
    Effect.gen(function* () {
      const { states, play, notes } = yield* startLedger(databases)
      yield* play({ id: "a", network: "deleted" }, { id: "lost" }, { id: "b" })
      states.delete("lost")
      yield* play(retraction({ id: "b" }))
      assert.deepStrictEqual(yield* notes, ["+a:1", "-a:1"])
    }))

  test("a retraction that runs late leaves a payment that was mined again and pruned since", (databases) =>
    Effect.gen(function* () {
      const { states, happen, run, play, notes } = yield* startLedger(databases)
      yield* play({ id: "a" })
      const late = yield* happen(retraction({ id: "a", payment: "p", createdAt: 1 }))
      yield* play({ id: "again" })
      states.delete("again")
      yield* run(late)
      assert.deepStrictEqual(yield* notes, ["+a:1"])
    }))

  test("a later life that is not yet delivered does not keep a payment applied", (databases) =>
    Effect.gen(function* () {
      const { states, play, notes } = yield* startLedger(databases)
      yield* play({ id: "a" }, { id: "b" })
      states.set("b", { canonical: true, life: 2 })
      yield* play(retraction({ id: "a" }))
      assert.deepStrictEqual(yield* notes, ["+a:1", "-a:1"])
    }))

  test("a match that stood for another's payment, and has none in its next life, counts once", (databases) =>
    Effect.gen(function* () {
      const { happen, run, play, notes } = yield* startLedger(databases)
      yield* play({ id: "a" }, { id: "b" }, retraction({ id: "a" }))
      const late = yield* happen(retraction({ id: "b", payment: "p" }))
      yield* play({ id: "b", life: 2, payment: undefined })
      yield* run(late)
      assert.deepStrictEqual(yield* notes, ["+a:1", "+b:2", "-a:1"])
    }))

  for (const [what, first, second, count] of [
    ["gains its payment", undefined, "p", 1],
    ["reports another payment", "p", "q", 2],
  ] as const) {
    test(`a match that ${what} in its next life counts rightly beside another, in every order`, (databases) =>
      Effect.gen(function* () {
        const { happen, run, play, notes, sql } = yield* startLedger(databases)
        const balance = Effect.map(notes, (all) => all.reduce((sum, note) => sum + Number(`${note[0]}1`), 0))
        for (const order of ["012", "021", "102", "120", "201", "210"]) {
          const old = { id: `a${order}`, payment: first }
          const [next, other] = [
            { ...old, life: 2, payment: second },
            { id: `b${order}`, payment: "p" },
          ]
          yield* play(old)
          const events = yield* Effect.forEach([retraction(old), next, other], happen)
          for (const place of order) yield* run(events[Number(place)]!)
          assert.strictEqual(yield* balance, count, order)
          yield* play(retraction(next), retraction(other))
          assert.strictEqual(yield* balance, 0, order)
          assert.isEmpty(yield* sql("select * from blockwatcher_applied_matches"))
        }
      }))
  }
}
