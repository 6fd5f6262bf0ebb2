/* The ways in which a library could send an action's write outside its transaction. */
import { assert, it } from "@effect/vitest"
import { Cause, Effect } from "effect"
import { fromPrisma } from "../../../../core/index.ts"
import { wait } from "../../../support/wait.ts"
import { Noted } from "../contract/fixtures.ts"
import { start } from "../program.ts"
import { crediting, storeAt } from "./contract.ts"
import { CUT_WRITERS, ledgers } from "./fixture.ts"

const { open } = ledgers()

it.live.each([
  { library: "Drizzle on postgres.js 3", isNested: false },
  { library: "Drizzle 1.0 on postgres.js 3", isNested: true },
] as const)("a run does not write through the connection that replaces its lost one: %j", ({ library, isNested }) =>
  Effect.gen(function* () {
    const { ledger, url, sql, balances } = yield* open(library, 1)
    const late = Promise.withResolvers<unknown>()
    const request = () => wait(() => ledger.transaction(() => Effect.void))
    const writeAfterLoss = async (tx: unknown) => {
      await Effect.runPromise(Effect.andThen(sql(CUT_WRITERS), Effect.eventually(Effect.sandbox(request()))))
      await Promise.try(() => ledger.write(tx, "b", 7)).then(() => late.resolve("written"), late.resolve)
    }
    const action = crediting(
      ledger,
      async (tx, run) => run === 1 && (isNested ? tx.transaction(writeAfterLoss) : writeAfterLoss(tx)),
    )
    const { actions, until } = yield* start(storeAt(url), [action])
    yield* actions.emit(Noted, { text: "a" })
    assert.notStrictEqual(yield* wait(() => late.promise), "written")
    yield* until("succeeded", "credit")
    assert.deepStrictEqual(yield* balances, [1, 0])
  }),
)

it.live.each(["Drizzle on postgres.js 3", "an older Kysely", "Prisma", "MikroORM"] as const)(
  "writes through %s that go on beside a failure do not follow the rollback",
  (library) =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open(library)
      const writers: Array<Promise<unknown>> = []
      const run = ({ tx }: any) =>
        new Promise((_, fail) => {
          const write = async () => {
            for (let balance = 1; balance < 50; balance++) {
              await ledger.write(tx, "a", balance)
              fail(new Error("no rate"))
            }
          }
          writers.push((library === "MikroORM" ? tx.transactional(write) : write()).catch(fail))
        })
      const { actions, until } = yield* start(storeAt(url), [crediting(ledger, undefined, { run })])
      yield* actions.emit(Noted, { text: "a" })
      assert.include((yield* until("failed", "credit")).reason, "no rate")
      yield* wait(() => Promise.all(writers))
      assert.deepStrictEqual(yield* balances, [0, 0])
    }),
)

it.live("only an extension of Prisma that gives a query its own transaction is refused", () =>
  Effect.gen(function* () {
    const { ledger, url } = yield* open("Prisma")
    const prisma = ledger.orm
    const extended = (name: string, $allOperations: (call: any) => Promise<unknown>) => {
      const client = fromPrisma(prisma.$extends({ query: { $allModels: { $allOperations } } }), {
        isolation: "repeatable read",
      })
      return crediting(ledger, undefined, { name, client })
    }
    yield* start(storeAt(url), [
      extended("passing", ({ args, query }) => query(args)),
      extended("refusing", () => Promise.reject(new Error("nobody is signed in"))),
    ])
    const batching = extended("batching", async ({ args, query }) => {
      const batch = [prisma.$executeRaw`select set_config('app.tenant', 'acme', true)`, query(args)]
      return (await prisma.$transaction(batch, { maxWait: 60_000, timeout: 60_000 }))[1]
    })
    const message = Cause.pretty(yield* Effect.flip(Effect.sandbox(start(storeAt(url), [batching]))))
    assert.match(message, /action "batching".*the model accounts.*fromPrisma the client without that extension/s)
  }),
)
