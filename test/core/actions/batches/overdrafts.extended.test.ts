/* Random withdrawals overdraw no account, with and without `batch`, while the program writes to the same accounts. */
import { assert, it } from "@effect/vitest"
import type { EntityManager } from "@mikro-orm/postgresql"
import { Effect } from "effect"
import { fromMikroOrm, fromPg } from "../../../../core/index.ts"
import { newPool } from "../../../support/pool.ts"
import { choices, isSoak } from "../../../support/seed.ts"
import { wait } from "../../../support/wait.ts"
import { Account, ALICE, banks, BOB, CAROL, Entry, type Means, type Transfer } from "./bank.ts"

const openBank = banks()

const SEEDS = Array.from({ length: isSoak ? 12 : 1 }, (_, seed) => seed)

const WITHDRAWALS = 16

/** The chance that the program writes to an account while one event is handled. Longer runs meet more of its writes. */
const WRITES_PER_EVENT = 0.15

interface Ledger {
  /** Makes a run's first read. Any later change of the account by another writer is a conflict. */
  readonly begin: (account: string, means: Means) => Promise<unknown>
  readonly withdraw: (transfer: Transfer, means: Means) => Promise<void>
}

const throughManager = (name: "em" | "tx", judgeBy: "entries" | "balance"): Ledger => ({
  begin: (account, means) => means[name].findOneOrFail(Account, account),
  withdraw: async ({ id, account, amount }, means) => {
    const em: EntityManager = means[name]
    const found = await em.findOneOrFail(Account, account)
    const entries = judgeBy === "entries" ? await em.find(Entry, { account }) : [{ amount: found.balance }]
    if (entries.reduce((sum, entry) => sum + entry.amount, amount) < 0) return
    found.balance += amount
    em.create(Entry, { id, amount, account: found })
  },
})

const throughSql: Ledger = {
  begin: (_, { tx }) => tx.query("select from accounts"),
  withdraw: async ({ id, account, amount }, { tx }) => {
    const { rows } = await tx.query("select sum(amount)::int as total from entries where account_id = $1", [account])
    if (rows[0].total + amount < 0) return
    await tx.query("update accounts set balance = balance + $2, version = version + 1 where id = $1", [account, amount])
    await tx.query("insert into entries (id, account_id, amount) values ($1, $2, $3)", [id, account, amount])
  },
}

const PROGRAMS = [
  { name: "em, by the sum of entries", library: undefined, ledger: throughManager("em", "entries") },
  { name: "em, by the balance", library: undefined, ledger: throughManager("em", "balance") },
  { name: "the tx of MikroORM", library: "MikroORM", ledger: throughManager("tx", "entries") },
  { name: "the tx of pg", library: "pg", ledger: throughSql },
] as const

/** The program takes a fee of 1 from an account that has anything left. */
const takeFee = (account: string) => `with charged as (
    update accounts set balance = balance - 1, version = version + 1 where id = '${account}' and balance > 0 returning id)
  insert into entries (id, account_id, amount) select gen_random_uuid(), id, -1 from charged`

const BALANCES = `select id, balance, (select sum(amount)::int from entries where account_id = a.id) as total from accounts a`

it.live.each(PROGRAMS)("withdrawals through $name overdraw no account beside a busy writer", ({ library, ledger }) =>
  Effect.gen(function* () {
    const { orm, url, sql, reset, work } = yield* openBank()
    const pool = yield* Effect.acquireRelease(
      Effect.sync(() => newPool(url)),
      (opened) => wait(() => opened.end()),
    )
    const options = { isolation: "repeatable read" } as const
    const client = library && (library === "pg" ? fromPg(pool, options) : fromMikroOrm(orm, options))
    for (const seed of SEEDS) {
      const random = choices(seed)
      const withdrawals = Array.from({ length: WITHDRAWALS }, () => ({
        account: [ALICE, ALICE, BOB, CAROL][random.between(0, 3)]!,
        amount: -random.between(1, 60),
      }))
      for (const batch of [undefined, random.between(4, 2 * WITHDRAWALS)]) {
        const story = `seed ${seed}, batch ${batch}`
        const seen = new Map<string, Transfer>()
        /** How often each group of several events has run. */
        const tries = new Map<string, number>()
        const run = async (transfers: ReadonlyArray<Transfer>, means: Means) => {
          const group = transfers.map(({ id }) => id).join()
          if (transfers.length > 1) tries.set(group, (tries.get(group) ?? 0) + 1)
          const { account } = transfers[0]!
          await ledger.begin(account, means)
          if (transfers.some(() => random.chance(WRITES_PER_EVENT))) await Effect.runPromise(sql(takeFee(account)))
          for (const transfer of transfers) {
            seen.set(transfer.id, transfer)
            await ledger.withdraw(transfer, means)
          }
        }
        yield* reset
        yield* work({ batch, client, run }, withdrawals)

        assert.isAtMost(Math.max(0, ...tries.values()), 2, `a batch kept running without progress: ${story}`)
        assert.strictEqual(seen.size, WITHDRAWALS, story)
        const paid = new Set((yield* sql("select id from entries")).map(({ id }) => id))
        for (const { id, balance, total } of yield* sql(BALANCES)) {
          assert.isAtLeast(total, 0, `${id} is overdrawn: ${story}`)
          assert.strictEqual(balance, total, `${id} has lost a change: ${story}`)
          // Balances only fall, so a withdrawal that still fits was refused wrongly.
          const refused = [...seen.values()].filter((transfer) => transfer.account === id && !paid.has(transfer.id))
          for (const { amount } of refused) assert.isAbove(-amount, balance, `${id} was refused: ${story}`)
        }
      }
    }
  }),
)
