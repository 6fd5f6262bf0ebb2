import { defineEntity, p } from "@mikro-orm/core"
import { Action, EventStore } from "blockwatcher"
import { bitcoinDeposits } from "blockwatcher/plugins/bitcoin-rpc"
import { evmDeposits } from "blockwatcher/plugins/evm-rpc"
import { solanaDeposits } from "blockwatcher/plugins/solana-rpc"

const TOKEN = "0x5FbDB2315678afecb367f032d93F642f64180aa3"

export const Deposit = defineEntity({
  name: "Deposit",
  properties: {
    id: p.text().primary(),
    chain: p.text(),
    asset: p.text().nullable(),
    address: p.text(),
    amount: p.text(),
    block: p.integer(),
  },
})

export const credit = Action.whileStanding({
  name: "credit",
  on: [
    ...evmDeposits({ network: "devnet", list: "eth-customers", tokens: [TOKEN], own: ["wallets"] }),
    ...bitcoinDeposits({ network: "btc", list: "btc-customers" }),
    ...solanaDeposits({ network: "solana", list: "sol-customers", own: [] }),
  ],
  apply: async ({ em, event }) => {
    const { id, chain, asset, to, amount } = event.payload.payment
    if (await em.findOne(Deposit, id)) return
    em.create(Deposit, { id, chain, asset, address: to, amount: `${amount}`, block: event.payload.block.number })
  },
  revert: async ({ em, event }) => {
    const deposit = await em.findOne(Deposit, event.payload.payment.id)
    if (deposit) em.remove(deposit)
  },
})

export const eventStore = EventStore.layerRuntime({
  entities: [Deposit],
  prepare: (orm) => orm.schema.update({ safe: true }),
})
