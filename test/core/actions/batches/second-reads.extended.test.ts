/* A run that reads a row twice does not overwrite what another writer has committed in between. */
import { assert, it } from "@effect/vitest"
import type { EntityManager } from "@mikro-orm/postgresql"
import { Effect } from "effect"
import { Account, ALICE, banks, Entry, Limit, Voucher } from "./bank.ts"

const openBank = banks()

const ONE_EVENT = [{ account: ALICE, amount: 1 }]

const OTHER_WRITE = `update accounts set balance = balance + 1000, version = version + 1 where id = '${ALICE}';
  update limits set amount = amount + 1000 where id = '${ALICE}';
  update vouchers set version = version + 1 where id = '${ALICE}'`

const BALANCE = `select balance from accounts where id = '${ALICE}'`

type Read = (em: EntityManager) => Promise<unknown>

const SECOND_READS: Record<string, Read> = {
  find: (em) => em.find(Account, [ALICE]),
  "findOne by another field": (em) => em.findOne(Account, { name: "alice" }),
  "a join": (em) => em.find(Entry, { account: ALICE }, { populate: ["account"], strategy: "joined" }),
}

/** Gives a bank in which `race` commits another writer's change, in the first run or in every run. */
const openRace = Effect.fnUntraced(function* () {
  const bank = yield* openBank()
  const play = Effect.fnUntraced(function* (
    act: (em: EntityManager, race: () => Promise<unknown>) => Promise<unknown>,
    { inEveryRun = false } = {},
  ) {
    let races = 0
    const race = async () => {
      if (++races === 1 || inEveryRun) await Effect.runPromise(bank.sql(OTHER_WRITE))
    }
    yield* bank.reset
    const { sizes, attempts } = yield* bank.work({ run: (_, { em }) => act(em, race) }, ONE_EVENT)
    const [{ balance }] = yield* bank.sql(BALANCE)
    return { runs: sizes.length, attempts, balance }
  })
  return { ...bank, play }
})

it.live("a run conflicts although it has read the row again", () =>
  Effect.gen(function* () {
    const { play } = yield* openRace()
    for (const [way, readAgain] of Object.entries(SECOND_READS)) {
      const changedFirst = yield* play(async (em, race) => {
        const account = await em.findOneOrFail(Account, ALICE)
        account.balance += 1
        await race()
        await readAgain(em)
      })
      const changedLast = yield* play(async (em, race) => {
        const account = await em.findOneOrFail(Account, ALICE)
        const { balance } = account
        await race()
        await readAgain(em)
        account.balance = balance + 1
      })
      const expected = { runs: 2, attempts: 0, balance: 1101 }
      assert.deepStrictEqual({ changedFirst, changedLast }, { changedFirst: expected, changedLast: expected }, way)
    }
  }),
)

it.live("a second read does not hide a conflict from a removal", () =>
  Effect.gen(function* () {
    const { play } = yield* openRace()
    const { runs } = yield* play(async (em, race) => {
      const voucher = await em.findOneOrFail(Voucher, ALICE)
      await race()
      await em.find(Voucher, [ALICE])
      em.remove(voucher)
    })
    assert.strictEqual(runs, 2)
  }),
)

it.live("a second read does not hide a conflict from a concurrencyCheck", () =>
  Effect.gen(function* () {
    const { play, sql } = yield* openRace()
    yield* play(async (em, race) => {
      const limit = await em.findOneOrFail(Limit, ALICE)
      const { amount } = limit
      await race()
      await em.find(Limit, [ALICE])
      limit.amount = amount + 1
    })
    assert.deepStrictEqual(yield* sql(`select amount from limits where id = '${ALICE}'`), [{ amount: 1101 }])
  }),
)

it.live("a run may refresh a busy row, or only read it", () =>
  Effect.gen(function* () {
    const { play } = yield* openRace()
    const refreshes: Record<string, Read> = {
      refresh: async (em) => em.refresh(await em.findOneOrFail(Account, ALICE)),
      "the option refresh": (em) => em.find(Account, { name: "alice" }, { refresh: true }),
    }
    for (const [way, refresh] of Object.entries(refreshes)) {
      const result = yield* play(
        async (em, race) => {
          const account = await em.findOneOrFail(Account, ALICE)
          await em.findOneOrFail(Voucher, ALICE)
          await race()
          await em.find(Voucher, [ALICE])
          await refresh(em)
          account.balance += 1
        },
        { inEveryRun: true },
      )
      assert.deepStrictEqual(result, { runs: 1, attempts: 0, balance: 1101 }, way)
    }
  }),
)
