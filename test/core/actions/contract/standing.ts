import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Action } from "../../../../core/actions/define/action.ts"
import type { MatchState } from "../../../../core/storage/events.ts"
import { waitUntil } from "../../../support/wait.ts"
import { isSoak } from "../../../support/seed.ts"
import { start } from "../program.ts"
import { AT_ONCE, Noted, type Test, Transfers, writeMatch } from "./fixtures.ts"

/** Event 0 is the match, 1 its retraction, 2 the match of the second life, and so on. */
type Step = readonly ["happens" | "runs", number]

/** Every way in which `events` events happen in order while their deliveries run in any order. */
const histories = (events: number, next = 0, waiting: ReadonlyArray<number> = []): Array<Array<Step>> => {
  if (next === events && waiting.length === 0) return [[]]
  const after = (step: Step, rest: Array<Array<Step>>) => rest.map((steps) => [step, ...steps])
  return [
    ...(next < events ? after(["happens", next], histories(events, next + 1, [...waiting, next])) : []),
    ...waiting.flatMap((event, i) => after(["runs", event], histories(events, next, waiting.toSpliced(i, 1)))),
  ]
}

const lifeOf = (event: number) => Math.floor(event / 2) + 1
const kindOf = (event: number) => (event % 2 === 0 ? "match" : "retracted")

/** The part of the contract about `Action.whileStanding`. */
export const standing = (test: Test): void => {
  test("a match is applied exactly while it is canonical, for every order, repetition and life", (databases) =>
    Effect.gen(function* () {
      const all = (isSoak ? [1, 2, 3, 4] : [1, 2, 3]).flatMap((events) => histories(events))
      const states = new Map<string, MatchState>()
      const action = Action.whileStanding({
        on: Transfers,
        apply: ({ event, emit }) => emit(Noted, { text: `${event.matchId} +${event.payload.value}` }),
        revert: async ({ event, emit }) => void emit(Noted, { text: `${event.matchId} -${event.payload.value}` }),
      })
      const started = yield* start(databases, [action], { states, settings: { retentionMs: Date.now() } })
      const { actions, runtimeSql, sql } = started
      for (const [id, steps] of all.entries()) {
        for (let event = 0; event < steps.length / 2; event++) {
          yield* writeMatch(started, [], {
            id: `${id}`,
            life: lifeOf(event),
            kind: kindOf(event),
            value: `${lifeOf(event)}`,
          })
        }
      }
      yield* runtimeSql(`insert into blockwatcher_action_deliveries (event_seq, action, match_id, state, attempts, due, created_at)
        select seq, 'transfers', match_id, 'parked', 0, 0, 0 from blockwatcher_events order by seq`)
      const run = Effect.fnUntraced(function* (events: string) {
        yield* runtimeSql(`update blockwatcher_action_deliveries set state = 'failed'
          where event_seq in (select seq from blockwatcher_events where ${events})`)
        yield* actions.retryAll({ states: ["failed"] })
        const open = runtimeSql(
          "select 1 from blockwatcher_action_deliveries where state not in ('parked', 'succeeded')",
        )
        yield* waitUntil(
          "they have run",
          Effect.map(open, (rows) => rows.length === 0),
        )
      })

      for (let round = 0; round < all.at(-1)!.length; round++) {
        const due = ["''"]
        for (const [id, steps] of all.entries()) {
          const [what, event = 0] = steps[round] ?? []
          if (what === "happens") states.set(`${id}`, { canonical: kindOf(event) === "match", life: lifeOf(event) })
          if (what === "runs") due.push(`'${id}-${lifeOf(event)}-${kindOf(event)}'`)
        }
        yield* run(`id in (${due.join()})`)
      }
      const read = sql("select payload from blockwatcher_events where type = 'noted' order by seq")
      const written = yield* read
      const notes = Map.groupBy(
        written.map(({ payload }) => JSON.parse(payload).text.split(" ")),
        ([id]) => id,
      )
      for (const [id, { canonical }] of states) {
        const changes = (notes.get(id) ?? []).map(([, change]) => change).join("")
        assert.match(changes, canonical ? /^(\+(\d)-\2)*\+\d$/ : /^(\+(\d)-\2)*$/, all[Number(id)]!.join(" "))
      }

      yield* sql("delete from blockwatcher_handled_deliveries")
      yield* run("match_id is not null")
      assert.deepStrictEqual(yield* read, written)
    }))

  test("a match is tried again if its state cannot be read, or if its apply throws", (databases) =>
    Effect.gen(function* () {
      let [reads, applies] = [0, 0]
      const states = new Map<string, MatchState>()
      states.get = () => (++reads === 1 ? assert.fail("no database") : { canonical: true, life: 1 })
      const apply = () => {
        if (++applies === 1) throw new Error("no ledger")
      }
      const action = Action.whileStanding({ on: Transfers, retry: AT_ONCE, apply, revert: () => {} })
      const started = yield* start(databases, [action], { states })
      yield* writeMatch(started, ["transfers"], { id: "m" })
      const { attempts } = yield* started.until("succeeded", "transfers")
      assert.deepStrictEqual({ attempts, applies }, { attempts: 2, applies: 2 })
    }))

  test("an apply that returns only one of its emits fails instead of losing the other", (databases) =>
    Effect.gen(function* () {
      const action = Action.whileStanding({
        on: Transfers,
        retry: { maxAttempts: 1 },
        apply: ({ emit }) => {
          emit(Noted, { text: "first" })
          return emit(Noted, { text: "second" })
        },
        revert: () => {},
      })
      const started = yield* start(databases, [action], { states: new Map([["m", { canonical: true, life: 1 }]]) })
      yield* writeMatch(started, ["transfers"], { id: "m" })
      assert.include((yield* started.until("failed", "transfers")).reason, "returned only one")
    }))

  test("an async apply that returns an Effect fails instead of counting as applied", (databases) =>
    Effect.gen(function* () {
      const apply = async () => Effect.void
      const action = Action.whileStanding({ on: Transfers, retry: { maxAttempts: 1 }, apply, revert: apply })
      const started = yield* start(databases, [action], { states: new Map([["m", { canonical: true, life: 1 }]]) })
      yield* writeMatch(started, ["transfers"], { id: "m" })
      assert.include((yield* started.until("failed", "transfers")).reason, "a promise of an Effect")
      assert.isEmpty(yield* started.sql("select * from blockwatcher_applied_matches"))
    }))

  test("an action is stuck if it keeps failing, or has applied matches and is in no process", (databases) =>
    Effect.gen(function* () {
      const apply = () => Effect.fail("no ledger")
      const retry = { initialBackoffMs: 10, maxBackoffMs: 50 }
      const action = Action.whileStanding({ on: Transfers, retry, apply, revert: apply })
      const started = yield* start(databases, [action], { states: new Map([["m", { canonical: true, life: 1 }]]) })
      yield* started.sql(`insert into blockwatcher_applied_matches (action, match_id, delivery_pk, life)
        values ('elsewhere', 'a', 1, 1), ('gone', 'a', 2, 1)`)
      yield* started.sql(`insert into blockwatcher_known_actions (action, type, known_until)
        values ('elsewhere', 't', ${Number.MAX_SAFE_INTEGER})`)
      yield* writeMatch(started, ["transfers"], { id: "m" })
      const stuck = Effect.map(Effect.orDie(started.actions.stuck), (all) => all.map(({ name }) => name))
      yield* waitUntil(
        "it is reported",
        Effect.map(stuck, (names) => names.includes("transfers")),
      )
      assert.deepStrictEqual(yield* stuck, ["gone", "transfers"])
    }))
}
