import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { nameIn } from "../../../support/postgres.ts"
import { Noted } from "../contract/fixtures.ts"
import { start } from "../program.ts"
import { crediting, reasonOf, storeAt } from "./contract.ts"
import { ledgers } from "./fixture.ts"

const { connect, open } = ledgers()

const TABLES = ["runs", "handled_deliveries", "applied_matches", "events", "action_deliveries"]
const named = (table: string) => `"Our-Events".blockwatcher_${table}`

/** A ledger whose client has a role with all grants, and owns none of these tables, which have row-level security. */
const secured = Effect.fnUntraced(function* (tables: ReadonlyArray<string>) {
  const { url, sql, balances } = yield* open("pg")
  const role = `${nameIn(url)}_ledger`
  yield* sql(`create role ${role} login password 'ledger'; grant all on accounts to ${role}`)
  const ledger = yield* connect("pg", Object.assign(new URL(url), { username: role, password: "ledger" }).href)
  const starting = start(storeAt(url), [crediting(ledger)])
  yield* sql(/grant .*;/.exec(yield* reasonOf(starting))![0])
  const onEach = (statement: (table: string) => string) => sql(tables.map(named).map(statement).join(";"))
  yield* onEach((table) => `alter table ${table} enable row level security`)
  const credits = Effect.gen(function* () {
    const { actions, until } = yield* starting
    yield* actions.emit(Noted, { text: "a" })
    yield* until("succeeded", "credit")
    assert.deepStrictEqual(yield* balances, [1, 0])
  })
  return { role, sql, onEach, starting, credits }
})

it.live("the start names row-level security that lets no run commit, with statements that mend it", () =>
  Effect.gen(function* () {
    const { role, sql, onEach, starting, credits } = yield* secured(TABLES)
    yield* onEach((table) => `create policy of_another on ${table} to postgres using (true)`)
    yield* onEach((table) => `create policy only_limits on ${table} as restrictive using (true)`)
    const refusal = yield* reasonOf(starting)
    assert.match(refusal, new RegExp(`row-level security.*${role}.*blockwatcher_runs`))
    yield* sql(/create policy .*;/.exec(refusal)![0])
    yield* credits
  }),
)

it.live.each(["bypasses it", "has a policy through another role", "has the policy of everybody"])(
  "a role starts and credits if it %s",
  (how) =>
    Effect.gen(function* () {
      const { role, sql, onEach, credits } = yield* secured(TABLES)
      yield* sql(`create role ${role}_group; grant ${role}_group to ${role}`)
      const grantee = how.includes("another") ? `${role}_group` : "public"
      yield* how === "bypasses it"
        ? sql(`alter role ${role} bypassrls`)
        : onEach((table) => `create policy ours on ${table} to ${grantee} using (true)`)
      yield* credits
    }),
)

it.live("row-level security on a table that not every run needs is a warning", () =>
  Effect.gen(function* () {
    const { credits } = yield* secured(["applied_matches"])
    const lines: Array<string> = []
    yield* Effect.provide(credits, Logger.layer([Logger.make(({ message }) => lines.push(String(message)))]))
    assert.match(lines.join("\n"), /row-level security.*blockwatcher_applied_matches.*create policy/)
  }),
)
