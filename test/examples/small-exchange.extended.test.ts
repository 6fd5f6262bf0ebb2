import { readFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { pad, toEventSelector, toHex } from "viem"
import { afterEach, vi } from "vitest"
import { EventStore } from "../../core/index.ts"
import { WALLET } from "../support/constants.ts"
import { postgresServer } from "../support/postgres-server.ts"
import { databaseFiles } from "../core/storage/sqlite/files.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { ACTION_RISKS, makeLog } from "../support/payment-risks.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { examplePath } from "../support/user-files.ts"
import { waitUntil } from "../support/wait.ts"

const postgres = postgresServer()
const file = databaseFiles()
afterEach(() => vi.unstubAllEnvs())

const topics = [toEventSelector("Transfer(address,address,uint256)"), pad(ACCOUNT), pad(WALLET)]
/** More than a 64-bit column holds. */
const UNIT = 10n ** 30n + 1n

const programs = {
  "small-exchange": Effect.fnUntraced(function* (path: string) {
    const { exchange, withdraw } = yield* Effect.promise(
      (): Promise<typeof import("../../examples/small-exchange.ts")> => import(path),
    )
    const log = makeLog()
    const services = yield* log.recorded(Layer.build(exchange))
    assert.isEmpty(log.take(ACTION_RISKS))
    const click = (value: bigint) => withdraw(`${value}`, ACCOUNT, value).pipe(Effect.provide(services), Effect.orDie)
    return { orm: Context.get(services, EventStore).orm, click }
  }),
  "small-exchange-async": Effect.fnUntraced(function* (path: string) {
    const { exchange, withdraw } = yield* Effect.promise(
      (): Promise<typeof import("../../examples/small-exchange-async.ts")> => import(path),
    )
    yield* Effect.addFinalizer(() => Effect.promise(exchange.stop))
    const click = (value: bigint) => Effect.promise(() => withdraw(`${value}`, ACCOUNT, value))
    return { orm: exchange.orm, click }
  }),
}

describe.each(["small-exchange", "small-exchange-async"] as const)("examples/%s.ts", (name) => {
  it("is linked from the manual, which says whether it uses Effect", () => {
    const source = readFileSync(new URL(`../../examples/${name}.ts`, import.meta.url), "utf8")
    const page = readFileSync(new URL("../../docs/reference/database-clients.md", import.meta.url), "utf8")
    assert.include(page, `](../../examples/${name}.ts)`)
    assert.strictEqual(/effect/i.test(source), name === "small-exchange")
  })

  it.live("credits deposits, reverts an orphaned one, pays withdrawals once and refunds a refused one", () =>
    Effect.gen(function* () {
      const node = yield* anvil()
      const bank = yield* startReceiver()
      const TOKEN = yield* Effect.promise(() => node.deployEmitter())
      const DATABASE_URL = yield* postgres.database
      const variables = {
        DATABASE_URL,
        TOKEN,
        WALLET,
        BANK_URL: bank.origin,
        RPC_URL: node.url,
        DATA: file(name),
      }
      for (const [variable, value] of Object.entries(variables)) vi.stubEnv(variable, value)
      for (const units of [10n, 5n]) {
        yield* Effect.promise(() => node.emit(TOKEN, [{ topics, data: toHex(units * UNIT, { size: 32 }) }]))
      }
      const { orm, click } = yield* programs[name](examplePath(`${name}.ts`))
      const settlesAt = (units: bigint) => {
        const query = `select 1 from account where balance = '${units * UNIT}'
          and not exists (select 1 from blockwatcher_action_deliveries where state <> 'succeeded')`
        return waitUntil(
          `the balance is ${units}`,
          Effect.promise(async () => (await orm.em.getConnection().execute(query)).length === 1),
        )
      }
      yield* settlesAt(15n)
      yield* Effect.promise(() => node.reorg(1).then(() => node.mine(1)))
      yield* settlesAt(10n)

      bank.next(respond(503), respond(200), respond(402))
      for (const units of [3n, 2n, 8n]) {
        yield* Effect.replicateEffect(click(units * UNIT), 2)
        yield* settlesAt(7n)
      }
      const amounts = bank.requests.map(({ body }) => BigInt(JSON.parse(body.toString()).value) / UNIT)
      assert.deepStrictEqual(amounts, [3n, 3n, 2n])
      const keys = bank.requests.map(({ headers }) => headers["idempotency-key"])
      assert.deepStrictEqual(
        keys.map((key) => keys.indexOf(key)),
        [0, 0, 2],
      )
    }),
  )
})
