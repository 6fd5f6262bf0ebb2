/* An action reads the same with and without `batch`, in whichever way it reads. */
import { assert, it } from "@effect/vitest"
import {
  type EntityManager,
  IsolationLevel,
  LockMode,
  type MikroORM,
  raw,
  type RawQueryFragment,
} from "@mikro-orm/postgresql"
import { Effect } from "effect"
import { callWithin } from "../../../../core/actions/store/async-context.ts"
import { fromMikroOrm } from "../../../../core/index.ts"
import {
  Account,
  ALICE,
  banks,
  BOB,
  Card,
  CAROL,
  Entry,
  inTurn,
  Statement,
  type Teller,
  type Transfer,
  Voucher,
} from "./bank.ts"

const openBank = banks()

const FIVE_WITHDRAWALS = Array.from({ length: 5 }, () => ({ account: ALICE, amount: -60 }))

const SUM = "select sum(amount)::int as total from entries where account_id = ?"

const sumOf = (entries: Iterable<{ readonly amount: number }>) =>
  [...entries].reduce((sum, { amount }) => sum + amount, 0)

/** Tells whether an account can afford a withdrawal of 60. */
type Check = (em: EntityManager, id: string) => Promise<boolean>

const byEntries: Check = async (em, account) => sumOf(await em.find(Entry, { account })) >= 60

const QUERIES: Record<string, Check> = {
  find: byEntries,
  count: async (em, account) => (await em.count(Entry, { account })) === 1,
  countBy: async (em, account) => (await em.countBy(Entry, "account"))[account] === 1,
  "findOne by another field": async (em, account) => (await em.findOne(Entry, { account, amount: -60 })) === null,
  "findOne by a unique field": async (em) => (await em.findOne(Account, { name: "alice", balance: 100 })) !== null,
  "a condition on a relation": async (em) => (await em.count(Entry, { account: { balance: 40 } })) === 0,
  "a raw condition": async (em) =>
    (await em.count(Statement, { [raw("(select min(amount) from entries)")]: -60 })) === 0,
  "a formula": async (em, id) => (await em.findOneOrFail(Statement, id)).total! >= 60,
  "the cached count of a collection": async (em, id) =>
    (await (await em.findOneOrFail(Account, id)).entries.loadCount()) === 1,
  "a filtered collection": async (em, id) => {
    const { entries } = await em.findOneOrFail(Account, id)
    return (await entries.matching({ where: { amount: -60 } })).length === 0
  },
  populate: async (em, id) => sumOf((await em.findOneOrFail(Account, id, { populate: ["entries"] })).entries) >= 60,
  refresh: async (em, id) => (await em.refreshOrFail(await em.findOneOrFail(Account, id))).balance >= 60,
  "the option refresh": async (em, id) => (await em.findOneOrFail(Account, id, { refresh: true })).balance >= 60,
  "a fork": async (em, id) => (await em.fork().findOneOrFail(Account, id)).balance >= 60,
  clear: async (em, id) => {
    em.clear()
    return (await em.findOneOrFail(Account, id)).balance >= 60
  },
}

const SQL: Record<string, Check> = {
  "raw SQL": async (em, id) => (await em.execute(SUM, [id]))[0]!["total"] >= 60,
  "a query builder": async (em, account) => (await em.createQueryBuilder(Entry).where({ account }).getCount()) === 1,
}

const book = async (em: EntityManager, { id, account, amount }: Transfer) => {
  const found = await em.findOneOrFail(Account, account)
  found.balance += amount
  em.create(Entry, { id, amount, account: found })
}

const withdrawIf = (canAfford: Check) => async (em: EntityManager, transfer: Transfer) => {
  if (await canAfford(em, transfer.account)) await book(em, transfer)
}

type Withdraw = (em: EntityManager, transfer: Transfer) => Promise<unknown>

const withChecks = (checks: Record<string, Check>): Record<string, Withdraw> =>
  Object.fromEntries(Object.entries(checks).map(([name, check]) => [name, withdrawIf(check)]))

const VOUCHERS: Record<string, Withdraw> = {
  "a removed entity": async (em, transfer) => {
    const voucher = await em.findOne(Voucher, transfer.account, { filters: false })
    if (voucher === null) return
    em.remove(voucher)
    await book(em, transfer)
  },
  "a filter": async (em, transfer) => {
    const voucher = await em.findOne(Voucher, transfer.account)
    if (voucher === null) return
    voucher.isSpent = true
    await book(em, transfer)
  },
  "a filter of a related entity": async (em, transfer) => {
    if ((await em.findOne(Card, transfer.account)) === null) return
    const voucher = await em.findOneOrFail(Voucher, transfer.account, { filters: false })
    voucher.isSpent = true
    await book(em, transfer)
  },
  "a filter in a schema": async (em, transfer) => {
    const [voucher] = await em.find(Voucher, [transfer.account], { schema: "archive" })
    if (voucher === undefined) return
    voucher.isSpent = true
    await book(em, transfer)
  },
  "a list of keys": async (em, transfer) => {
    if ((await em.find(Entry, { id: { $in: ["only"] } })).length === 0) await book(em, { ...transfer, id: "only" })
  },
}

const through = (means: "em" | "tx", ways: Record<string, Withdraw>): Record<string, Teller["run"]> =>
  Object.fromEntries(
    Object.entries(ways).map(([name, withdraw]) => [
      name,
      inTurn((transfer, given) => withdraw(given[means], transfer)),
    ]),
  )

interface Program {
  readonly name: string
  readonly hasClient?: boolean
  readonly ways: (orm: MikroORM) => Record<string, Teller["run"]>
}

const PROGRAMS: ReadonlyArray<Program> = [
  {
    name: "em",
    ways: () => ({
      ...through("em", { ...withChecks(QUERIES), ...VOUCHERS }),
      "all events at once": (transfers, { em }) =>
        Promise.all(transfers.map((transfer) => withdrawIf(byEntries)(em, transfer))),
    }),
  },
  {
    name: "an injected manager",
    ways: (orm) =>
      through(
        "em",
        withChecks({
          find: (_, id) => byEntries(orm.em, id),
          "a fork": (_, id) => byEntries(orm.em.fork(), id),
          "a fork from outside the run": (_, id) =>
            byEntries(
              callWithin(undefined, () => orm.em.fork()),
              id,
            ),
          "a service that catches a refusal": async (_, id) => {
            await orm.em.flush()
            const found = await orm.em.find(Account, [id]).catch(() => [])
            return found.every(({ balance }) => balance >= 60)
          },
        }),
      ),
  },
  {
    name: "the tx of MikroORM",
    hasClient: true,
    ways: (orm) => ({
      ...through("tx", {
        ...withChecks({
          ...SQL,
          find: byEntries,
          "a changed field": async (tx) => (await tx.count(Account, { name: "alice", balance: 100 })) === 1,
          "a filtered many-to-many collection": async (tx, id) => {
            const { holders } = await tx.findOneOrFail(Card, id)
            return (await holders.matching({ where: { balance: 100 } })).length === 1
          },
          "a service's SQL": (_, id) => SQL["raw SQL"]!(orm.em, id),
          "a fork": QUERIES["a fork"]!,
        }),
        "a removed entity": VOUCHERS["a removed entity"]!,
        "a filter of a related entity": VOUCHERS["a filter of a related entity"]!,
        "a native update": async (tx, { id, account, amount }) => {
          if ((await tx.findOneOrFail(Account, account)).balance < 60) return
          await tx.nativeUpdate(Account, account, { balance: raw<RawQueryFragment>("balance + ?", [amount]) })
          await tx.insert(Entry, { id, account, amount })
        },
      }),
      "em beside tx": inTurn(async (transfer, { em, tx }) => {
        if ((await em.findOneOrFail(Account, transfer.account)).balance >= 60) await book(tx, transfer)
      }),
    }),
  },
]

const TOTALS = `select balance, (select sum(amount)::int from entries where account_id = a.id) as total
  from accounts a where id = '${ALICE}'`

it.live.each(PROGRAMS)("one of five withdrawals of 60 passes on a balance of 100, through $name", (program) =>
  Effect.gen(function* () {
    const { orm, sql, reset, work } = yield* openBank()
    const client = program.hasClient ? fromMikroOrm(orm, { isolation: "repeatable read" }) : undefined
    const wrong: Array<string> = []
    for (const [way, run] of Object.entries(program.ways(orm))) {
      yield* reset
      const { sizes, attempts } = yield* work({ batch: 10, client, run }, FIVE_WITHDRAWALS)
      const [{ balance, total }] = yield* sql(TOTALS)
      assert.strictEqual(sizes[0], 5)
      if (balance !== 40 || total !== 40 || attempts > 0)
        wrong.push(`${way}: ${balance}, ${total}, ${attempts} attempts`)
    }
    assert.deepStrictEqual(wrong, [])
  }),
)

it.live("the log says once why the batches of an action are split", () =>
  Effect.gen(function* () {
    const { reset, work } = yield* openBank()
    yield* reset
    const run = inTurn(async (transfer, { em }) => {
      await em.count(Entry)
      await book(em, transfer)
    })
    const { sizes, log } = yield* work({ batch: 2, run }, FIVE_WITHDRAWALS)
    assert.deepStrictEqual(sizes, [2, 1, 1, 2, 1, 1, 1])
    const warnings = log.filter((line) => line.includes("batch"))
    assert.lengthOf(warnings, 1)
    assert.match(warnings[0]!, /action book .* one at a time.* Entry/)
  }),
)

const DEPOSITS = [ALICE, BOB, ALICE, CAROL, BOB, ALICE].map((account) => ({ account, amount: 1 }))

const UNSPLIT: Record<string, Withdraw> = {
  "adds rows": async (em, { id, account, amount }) => em.create(Entry, { id, account, amount }),
  "looks up by primary key": book,
  "creates what it does not find": async (em, transfer) => {
    const id = transfer.account.toLowerCase()
    if ((await em.findOne(Account, { id })) === null) em.create(Account, { id, name: id, balance: 0 })
    await book(em, { ...transfer, account: id })
  },
  "looks up a list of keys": async (em, transfer) => {
    await em.find(Account, { id: { $in: [ALICE, BOB] } })
    await book(em, transfer)
  },
  "looks up keys in a schema": async (em, transfer) => {
    await em.find(Voucher, [transfer.account], { schema: "archive" })
    await book(em, transfer)
  },
  "looks up a row whose related entity has a filter": async (em, transfer) => {
    await em.findOneOrFail(Card, transfer.account)
    await book(em, transfer)
  },
  "populates the owner of a row": async (em, transfer) => {
    await em.findOneOrFail(Entry, "alice", { populate: ["account"] })
    await book(em, transfer)
  },
  "loads the owner of a row": async (em, transfer) => {
    await em.populate(await em.findOneOrFail(Entry, "bob"), ["account"])
    await book(em, transfer)
  },
  "queries a type that it does not change": async (em, transfer) => {
    await em.count(Voucher, { isSpent: false })
    await book(em, transfer)
  },
}

it.live.each(["em", "tx"] as const)("a batch whose reads through %s miss nothing is not split", (means) =>
  Effect.gen(function* () {
    const { orm, sql, reset, work } = yield* openBank()
    const client = means === "tx" ? fromMikroOrm(orm, { isolation: "read committed" }) : undefined
    const ways = through(means, UNSPLIT)
    ways["queries first, and changes afterwards"] = async (transfers, given) => {
      await given[means].find(Account, { name: { $in: ["alice", "bob", "carol"] } })
      for (const transfer of transfers) await book(given[means], transfer)
    }
    if (means === "tx") {
      ways["calls a service that has a transaction and emits"] = inTurn((transfer, { emitWith }) =>
        orm.em.transactional(
          async (em) => {
            await book(em, transfer)
            await emitWith(em, transfer.id)
          },
          { isolationLevel: IsolationLevel.READ_COMMITTED },
        ),
      )
      ways["adds rows in SQL"] = inTurn(async ({ id, account, amount }, { tx }) => {
        const found = await tx.findOneOrFail(Account, account)
        found.balance += amount
        await tx.execute("insert into entries (id, account_id, amount) values (?, ?, ?)", [id, account, amount])
      })
      ways["reads through em what tx does not write"] = inTurn(async (transfer, { em, tx }) => {
        await em.findOneOrFail(Voucher, transfer.account)
        await tx.findOneOrFail(Account, transfer.account, { lockMode: LockMode.PESSIMISTIC_WRITE })
        await book(tx, transfer)
      })
    }
    for (const [way, run] of Object.entries(ways)) {
      yield* reset
      const { sizes } = yield* work({ batch: 10, client, run }, DEPOSITS)
      assert.deepStrictEqual(sizes, [6], way)
      assert.deepStrictEqual(yield* sql("select sum(amount)::int as total from entries"), [{ total: 306 }], way)
    }
  }),
)

it.live.each(["em", "tx"] as const)("a second lookup through %s does not hide another writer's change", (means) =>
  Effect.gen(function* () {
    const { orm, sql, reset, work } = yield* openBank()
    const client = means === "tx" ? fromMikroOrm(orm, { isolation: "read committed" }) : undefined
    yield* reset
    const otherWrite = sql(`update accounts set balance = balance + 1000, version = version + 1 where id = '${ALICE}'`)
    let lookups = 0
    const run = inTurn(async (transfer, given) => {
      if (++lookups === 2) await Effect.runPromise(otherWrite)
      const [alice] = await given[means].find(Account, [ALICE])
      if (transfer.account === ALICE) alice.balance += transfer.amount
    })
    yield* work({ batch: 10, client, run }, DEPOSITS)
    assert.strictEqual((yield* sql(TOTALS))[0].balance, 1103)
  }),
)
