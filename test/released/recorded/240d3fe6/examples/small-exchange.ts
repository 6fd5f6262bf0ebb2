import { NodeRuntime } from "@effect/platform-node"
import { defineEntity, type EntityManager, p } from "@mikro-orm/core"
import { Effect, Layer, Schema } from "effect"
import { Action, Actions, Blockwatcher, defineNetwork, EventStore } from "blockwatcher"
import { EventType, layerSqlite, Provider } from "blockwatcher"
import evmRpc, { evmDeposits } from "blockwatcher/plugins/evm-rpc"

export const Account = defineEntity({
  name: "Account",
  properties: {
    id: p.text().primary(),
    balance: p.bigint().columnType("text"),
    version: p.integer().version(),
  },
})

const { RPC_URL = "", DATABASE_URL = "", BANK_URL = "", TOKEN = "", WALLET = "", DATA = "data" } = process.env
const Amount = Schema.Struct({ from: Schema.String, value: Schema.BigInt })
export const Withdrawal = EventType.make({ name: "withdrawal", version: 1, schema: Amount })
const Debited = EventType.make({ name: "debited", version: 1, schema: Amount })
const add = (em: EntityManager, id: string, value: bigint) =>
  Effect.tryPromise(async () => {
    const account = (await em.findOne(Account, id)) ?? em.create(Account, { id, balance: 0n })
    account.balance += value
  })

const deposit = Action.whileStanding({
  name: "deposits",
  on: evmDeposits({ network: "devnet", list: "wallets", tokens: [TOKEN], coin: false }),
  apply: ({ em, event: { payload } }) => add(em, payload.payment.from!, payload.payment.amount),
  revert: ({ em, event: { payload } }) => add(em, payload.payment.from!, -payload.payment.amount),
})
const debit = Action.make({
  name: "debit",
  on: Withdrawal,
  run: ({ em, emit, event: { payload } }) =>
    Effect.gen(function* () {
      const account = yield* Effect.tryPromise(() => em.findOne(Account, payload.from))
      if (account === null || payload.value <= 0n || account.balance < payload.value) return
      account.balance -= payload.value
      yield* emit(Debited, payload)
    }),
})
// For a day, this bank answers a repeated idempotency key with its first answer.
const bank = { url: BANK_URL, keyLastsMs: 86_400_000, rejectsRepeats: false }
const pay = Action.make({
  name: "pay",
  on: Debited,
  calls: { payOut: Provider.post({ ...bank, name: "bank.payout", repeat: "keyed", input: Amount }) },
  run: ({ em, calls, event: { payload } }) =>
    calls.payOut(payload).pipe(Effect.catchTag("ProviderRefused", () => add(em, payload.from, payload.value))),
})

const devnet = defineNetwork({
  id: "devnet",
  module: evmRpc,
  config: { chain_id: 31337, url: RPC_URL, start: 0, confirmations: 0 },
})
export const exchange = Blockwatcher.layer({
  storage: layerSqlite({ path: `${DATA}/exchange.db` }),
  eventStore: EventStore.postgres(DATABASE_URL, [Account]),
  actions: [deposit, debit, pay],
  resources: { networks: [devnet], lists: [{ id: "wallets", values: [WALLET] }] },
})
/** Requests a withdrawal. A double click sends the same `requestId`, and is paid once. */
export const withdraw = (requestId: string, from: string, value: bigint) =>
  Actions.use(({ emit }) => emit(Withdrawal, { from, value }, { key: `${from}:${requestId}` }))
if (import.meta.main) NodeRuntime.runMain(Layer.launch(exchange))
