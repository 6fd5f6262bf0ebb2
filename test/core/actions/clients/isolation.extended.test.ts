import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Action } from "../../../../core/index.ts"
import { nameIn } from "../../../support/postgres.ts"
import { Noted, Transfers, writeMatch } from "../contract/fixtures.ts"
import { start } from "../program.ts"
import { crediting, makeTime, storeAt } from "./contract.ts"
import { ledgers } from "./fixture.ts"

const { connect, open } = ledgers()

it.live.each([
  { name: "with a lock at read committed", isolation: "read committed", lock: "for update", ofPool: "repeatable read" },
  { name: "at serializable", isolation: "serializable", lock: "", ofPool: "read committed" },
] as const)(
  "an account of 100 that sums its entries pays one of eight withdrawals of 60 $name",
  ({ isolation, lock, ofPool }) =>
    Effect.gen(function* () {
      const { ledger, url, sql } = yield* open("pg", 16, isolation)
      yield* sql(`create table entries as select 100 as amount;
      alter database ${nameIn(url)} set default_transaction_isolation = '${ofPool}'`)
      const allHaveBegun = Promise.withResolvers<void>()
      let runs = 0
      const withdraw = Action.make({
        name: "withdraw",
        on: Noted,
        client: ledger.client,
        run: async ({ tx }) => {
          if (++runs === 8) allHaveBegun.resolve()
          await allHaveBegun.promise
          await tx.query(`select from accounts where id = 'a' ${lock}`)
          const { rows } = await tx.query("select sum(amount) from entries")
          if (rows[0].sum >= 60) await tx.query("insert into entries values (-60)")
        },
      })
      const { actions, until } = yield* start(storeAt(url), [withdraw])
      yield* Effect.replicateEffect(actions.emit(Noted, { text: "" }), 8)
      yield* until("succeeded", "withdraw", 8)
      assert.deepStrictEqual(yield* sql("select sum(amount)::integer from entries"), [{ sum: 40 }])
    }),
)

it.live("each library's run has the level that its client names", () =>
  Effect.gen(function* () {
    const { ledger, url, sql } = yield* open("pg", 10, "repeatable read")
    yield* sql(`create table levels (level text);
      create function note() returns trigger language plpgsql as
        $$ begin insert into levels select current_setting('transaction_isolation'); return new; end $$;
      create trigger note after update on accounts execute function note()`)
    const all = ["first", "second"].map((name) => crediting(ledger, undefined, { name }))
    for (const name of ["Drizzle", "Kysely", "Prisma", "Effect", "MikroORM"] as const)
      all.push(crediting(yield* connect(name, url, 10, "serializable"), undefined, { name: name.toLowerCase() }))
    const { actions, until } = yield* start(storeAt(url), all)
    yield* actions.emit(Noted, { text: "a" })
    for (const { name } of all) yield* until("succeeded", name)
    assert.deepStrictEqual(yield* sql("select level, count(*)::integer from levels group by 1 order by 1"), [
      { level: "repeatable read", count: 2 },
      { level: "serializable", count: 5 },
    ])
  }),
)

const CREDIT_HOUSE = "update accounts set balance = balance + 1 where id = 'a'"

it.live("at read committed, a deposit takes one run although requests keep the house account busy", () =>
  Effect.gen(function* () {
    const { ledger, url, sql, balances } = yield* open("pg", 10, "read committed")
    let runs = 0
    const credit = Action.whileStanding({
      on: Transfers,
      client: ledger.client,
      apply: async ({ tx }) => {
        runs++
        await Effect.runPromise(sql(CREDIT_HOUSE))
        await tx.query(CREDIT_HOUSE)
      },
      revert: () => {},
    })
    const states = new Map(Array.from({ length: 20 }, (_, i) => [`m${i}`, { canonical: true, life: 1 } as never]))
    const started = yield* start(storeAt(url), [credit], { states })
    for (const id of states.keys()) yield* writeMatch(started, ["transfers"], { id })
    yield* started.until("succeeded", "transfers", 20)
    assert.deepStrictEqual([runs, yield* balances], [20, [40, 0]])
  }),
)

it.live("the reason of repeated conflicts over a busy row names the option", () =>
  Effect.gen(function* () {
    const { ledger, url, sql } = yield* open("pg")
    const run = ({ tx }: any) => Effect.runPromise(sql(CREDIT_HOUSE)).then(() => tx.query(CREDIT_HOUSE))
    const time = yield* makeTime
    const action = crediting(ledger, undefined, { run, retry: { maxAttempts: 1 }, timeoutMs: 3_600_000 })
    const { actions, until } = yield* time.given(start(storeAt(url), [action]))
    yield* time.given(actions.emit(Noted, { text: "a" }))
    yield* time.passUntil("it has failed", Effect.map(actions.count({ state: "failed" }), Boolean))
    assert.match((yield* until("failed", "credit")).reason!, /30 times.*isolation: "read committed"/)
  }),
)
