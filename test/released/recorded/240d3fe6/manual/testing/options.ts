// options.ts
import { defineEntity, p } from "@mikro-orm/core"
import { Action, defineNetwork, EventStore } from "blockwatcher"
import evmRpc, { evmDeposits } from "blockwatcher/plugins/evm-rpc"

const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"

export const Deposit = defineEntity({
  name: "Deposit",
  properties: { id: p.text().primary(), address: p.text(), amount: p.text() },
})

export const deposits = evmDeposits({
  network: "eth",
  list: "customers",
  tokens: [USDC],
  coin: false,
})

const credit = Action.whileStanding({
  name: "credit",
  on: deposits,
  apply: async ({ em, event }) => {
    const { id, to, amount } = event.payload.payment
    em.create(Deposit, { id, address: to, amount: String(amount) })
  },
  revert: async ({ em, event }) => {
    em.remove(await em.findOneOrFail(Deposit, event.payload.payment.id))
  },
})

const config = { chain_id: 1, url: "env:RPC_URL", confirmations: 12 }

export const options = {
  actions: [credit],
  eventStore: EventStore.layerRuntime({
    entities: [Deposit],
    prepare: (orm) => orm.schema.update({ safe: true }),
  }),
  resources: {
    networks: [defineNetwork({ id: "eth", module: evmRpc, config })],
    lists: [{ id: "customers", values: [] }],
  },
}
