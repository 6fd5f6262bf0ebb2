import { defineEntity, type EntityManager, p } from "@mikro-orm/core"
import { Effect } from "effect"
import { formatUnits } from "viem"
import type { NetworkInput } from "../../core/definitions/for-server.ts"
import { Action, EventStore } from "../../core/index.ts"
import type { Payment } from "../../plugins/shared/payment.ts"
import { evmEvent } from "../../plugins/sources/evm-rpc/typed/monitors.ts"
import { printText } from "../logging/layer.ts"
import { TOKEN_ADDRESS } from "./token.ts"
import { CUSTOMERS } from "./traffic.ts"

const Account = defineEntity({
  name: "Account",
  properties: { id: p.text().primary(), balance: p.bigint().columnType("text"), version: p.integer().version() },
})

const inTokens = (amount: bigint): string => `${formatUnits(amount, 6)} DEVD`

/** Changes the balance of a payment's receiver. It prints the result, because nothing else can read a table in memory. */
const book = Effect.fnUntraced(function* (em: EntityManager, step: "credits" | "reverts", payment: Payment | null) {
  if (payment === null) return
  const { to, amount } = payment
  const stored = yield* Effect.tryPromise(() => em.findOne(Account, to))
  const account = stored ?? em.create(Account, { id: to, balance: 0n })
  account.balance += step === "credits" ? amount : -amount
  yield* printText(
    `The ledger ${step} ${inTokens(amount)}; ${to.slice(0, 6)}…${to.slice(-4)} now has ${inTokens(account.balance)}`,
  )
})

const credit = Action.whileStanding({
  name: "credit",
  on: evmEvent({
    id: "deposits",
    network: "devnet",
    title: "Deposit",
    severity: "info",
    address: TOKEN_ADDRESS,
    event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    args: { to: { list: "customers" } },
    include: ["payment", "token"],
  }),
  oneAtATime: ({ payload }) => payload.args.to,
  apply: ({ em, event }) => book(em, "credits", event.payload.payment),
  revert: ({ em, event }) => book(em, "reverts", event.payload.payment),
})

/**
 * The runtime's options for the demo's ledger, whose action credits each deposit to a customer while it is on the chain.
 * Its monitor and list are no seed files, so that a copy of the demo's seeds also runs without the action.
 *
 * @param network the seed of the network `devnet`, which the monitor needs before the seed files are applied
 */
export const ledgerOn = (network: NetworkInput) => ({
  actions: [credit],
  eventStore: EventStore.layerRuntime({ entities: [Account], prepare: (orm) => orm.schema.create() }),
  resources: { networks: [network], lists: [{ id: "customers", values: CUSTOMERS }] },
})
