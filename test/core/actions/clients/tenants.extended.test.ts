import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Action, type DatabaseClient, fromDrizzle, fromPg } from "../../../../core/index.ts"
import { codeBlocks } from "../../../support/code-blocks.ts"
import { newPool } from "../../../support/pool.ts"
import { nameIn } from "../../../support/postgres.ts"
import { wait } from "../../../support/wait.ts"
import { Noted, Transfers, writeMatch } from "../contract/fixtures.ts"
import { start } from "../program.ts"
import { reasonOf, storeAt } from "./contract.ts"
import { ledgers } from "./fixture.ts"
import { add, load } from "./libraries.ts"

const { connect, open } = ledgers()

const POLICY = codeBlocks("sql").find(({ code }) => code.includes("blockwatcher.all_tenants"))!.code

const ODD_NAME = "O'Brien \\'; -- $1 ? \"Café\""

it.live.each(["pg", "Prisma", "MikroORM"] as const)(
  "the manual's policy limits an action on %s to its tenant",
  (library) =>
    Effect.gen(function* () {
      const { url, sql, balances } = yield* open(library)
      const role = `${nameIn(url)}_ledger`
      yield* sql(`alter table accounts add tenant text default 'acme';
      update accounts set tenant = $name$${ODD_NAME}$name$ where id = 'b'; insert into accounts values ('c', 0, '');
      create role ${role} login password 'ledger'; grant select, update on accounts to ${role}; ${POLICY}`)
      // With one connection, each transaction could inherit the settings of the one before it.
      const asRole = Object.assign(new URL(url), { username: role, password: "ledger" }).href
      const ledger = yield* connect(library, asRole, 1, "read committed")
      const { client } = ledger
      const visible = async (tx: any) => {
        const rows = await (tx.accounts?.findMany() ?? client.query(tx, "select id from accounts", []))
        return rows
          .map(({ id }: { id: string }) => id)
          .toSorted()
          .join("")
      }
      const requestSeesNothing = wait(() =>
        ledger.transaction((tx) =>
          Effect.map(
            wait(() => visible(tx)),
            (ids) => assert.isEmpty(ids),
          ),
        ),
      )
      const seen: Array<string> = []
      const starting = start(
        storeAt(url),
        [
          Action.make({ name: "look", on: Noted, client, run: async ({ tx }) => seen.push(await visible(tx)) }),
          Action.whileStanding({ on: Transfers, client, apply: ({ tx }) => add(ledger, tx, "b", 5), revert: () => {} }),
        ],
        { states: new Map([["m", { canonical: true, life: 1 } as never]]) },
      )
      yield* sql(/grant .*;/.exec(yield* reasonOf(starting))![0])
      const started = yield* starting

      yield* writeMatch(started, ["transfers"], { id: "m" })
      for (const [index, options] of [{}, { tenant: "acme" }, { tenant: ODD_NAME }, { tenant: "" }].entries()) {
        yield* started.actions.emit(Noted, { text: "" }, options)
        yield* started.until("succeeded", "look", index + 1)
        yield* requestSeesNothing
      }
      assert.deepStrictEqual(seen, ["abc", "a", "b", ""])
      yield* started.until("succeeded", "transfers")
      assert.deepStrictEqual(yield* balances, [0, 5, 0])
    }),
)

it.live.each(["pg", "Drizzle"])("a tenant's run on %s begins in one round trip", (library) =>
  Effect.gen(function* () {
    const { url } = yield* open("pg")
    const pool = newPool(url)
    yield* Effect.addFinalizer(() => wait(() => pool.end()))
    let trips = 0
    pool.on("connect", (connection) => connection.on("drain", () => trips++))
    pool.on("acquire", () => (trips = 0))
    const options = { isolation: "serializable" } as const
    const client: DatabaseClient =
      library === "pg" ? fromPg(pool, options) : fromDrizzle(load("drizzle-orm/node-postgres").drizzle(pool), options)
    const before = Promise.withResolvers<number>()
    const action = Action.make({ name: "count", on: Noted, client, run: async () => before.resolve(trips) })
    yield* (yield* start(storeAt(url), [action])).actions.emit(Noted, { text: "" }, { tenant: "acme" })
    assert.strictEqual(yield* wait(() => before.promise), 1)
  }),
)
