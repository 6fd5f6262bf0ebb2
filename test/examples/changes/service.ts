/* A deposit service with the action and the receiver of the guide, which a test restarts with other definitions. */
import { assert } from "@effect/vitest"
import { MikroORM } from "@mikro-orm/sqlite"
import { Context, Effect, Layer } from "effect"
import { matchesOf } from "../../../core/actions/define/match.ts"
import { Actions, EventStore, Feed } from "../../../core/index.ts"
import type { TypedMonitor } from "../../../core/plugin/index.ts"
import { credit, Deposit } from "../../../examples/credit.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import bitcoinRpc from "../../../plugins/sources/bitcoin-rpc/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import solanaRpc from "../../../plugins/sources/solana-rpc/index.ts"
import { LEDGER_SECRET, startGuideReceiver } from "../../support/guide-receiver.ts"
import { releaseNewDatabase } from "../../support/hold.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { startProcess } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"

export interface Deployment {
  /** The first block of each network, by its id. */
  readonly starts: Readonly<Record<string, number>>
  readonly on: ReadonlyArray<TypedMonitor>
  readonly name?: string
  readonly database?: string
  readonly prune?: boolean
}

/** A payment, with null as the asset of the coin. */
export type Paid = readonly [to: string, asset: string | null, amount: number | string]

const balancesOf = (payments: ReadonlyArray<Paid>) => {
  const balances = new Map<string, bigint>()
  for (const [to, asset, amount] of payments)
    balances.set(`${to} ${asset}`, (balances.get(`${to} ${asset}`) ?? 0n) + BigInt(amount))
  return balances
}

/** Starts the ledgers, and returns the function that starts a runtime for them. */
export const startLedgers = Effect.fnUntraced(function* (
  module: string,
  config: object,
  lists: Readonly<Record<string, string>>,
) {
  const [folder, receiver] = yield* Effect.all([temporaryFolder, startGuideReceiver])
  yield* writeFiles(folder, { secret: LEDGER_SECRET })
  const orm = yield* Effect.acquireRelease(
    Effect.promise(() =>
      MikroORM.init({
        dbName: `${folder}/program.db`,
        entities: [Deposit],
        schemaGenerator: { skipTables: [EventStore.tables] },
        driverOptions: { timeout: 0 },
      }),
    ),
    (opened) => Effect.promise(() => opened.close()),
  )
  yield* Effect.promise(() => orm.schema.create())
  const sink = { url: receiver.url, signing_secrets: [`file:${folder}/secret`] }

  return Effect.fnUntraced(function* ({ starts, on, name = "credit", database = "first", prune = true }: Deployment) {
    const { runtime, resources, storage, close } = yield* startProcess(`${folder}/${database}.db`, {
      plugins: [evmRpc, bitcoinRpc, solanaRpc, webhook],
      actions: [
        {
          ...credit,
          // As with `confirmations: 0`, which a chain that is not local demands.
          omitsConfirmations: false,
          name,
          formerly: name === "credit" ? undefined : ["credit"],
          on: on.map(matchesOf),
        },
      ],
      eventStore: EventStore.layer(orm).pipe(Layer.orDie),
      prune,
      resources: {
        networks: Object.entries(starts).map(([id, start]) => ({ id, module, config: { ...config, start } })),
        lists: Object.entries(lists).map(([id, address]) => ({ id, values: [address] })),
        sinks: [{ id: "ledger", module: "webhook", buffer: "DURABLE", confirmations: 0, config: sink }],
        routes: [{ id: "all", match: {}, sinks: ["ledger"] }],
      },
    })
    yield* releaseNewDatabase(runtime)

    /** Compares both ledgers with the chain's payments, once everything up to its head is delivered. */
    const assertCredited = Effect.fnUntraced(function* (head: number, payments: ReadonlyArray<Paid>) {
      for (const network of Object.keys(starts)) yield* waitForCheckpoint(runtime, network, head)
      yield* waitFor("the sinks have no backlog", storage.countBacklog({}), ({ undelivered }) => undelivered === 0)
      yield* waitFor("the action is done", Context.get(runtime, Actions).counts, (all) =>
        all.every(({ action, state }) => action !== name || !["waiting", "running"].includes(state)),
      )
      const rows = yield* Effect.promise(() => orm.em.fork().findAll(Deposit))
      const expected = { matches: payments.length, balances: balancesOf(payments) }
      assert.deepStrictEqual(yield* receiver.totals, expected, "the receiver")
      const balances = balancesOf(rows.map(({ address, asset, amount }) => [address, asset ?? null, amount]))
      assert.deepStrictEqual({ matches: rows.length, balances }, expected, "the action")
    })
    const matchIds = Effect.map(Context.get(runtime, Feed).matches({ first: 100 }), ({ items }) =>
      items.map(({ match }) => match.id),
    )
    return { assertCredited, matchIds, resources, close }
  })
})
