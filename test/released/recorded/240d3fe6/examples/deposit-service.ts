import { defineEntity, p } from "@mikro-orm/core"
import { Action, Blockwatcher, defineNetwork, EventStore, layerSqlite } from "blockwatcher"
import evmRpc, { evmDeposits } from "blockwatcher/plugins/evm-rpc"

const properties = { id: p.text().primary(), customer: p.text(), amount: p.text() }
export const Deposit = defineEntity({ name: "Deposit", properties })
const token = process.env["TOKEN"] ?? "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
const credit = Action.whileStanding({
  name: "credit",
  on: evmDeposits({ network: "eth", list: "customers", tokens: [token], coin: false }),
  apply: ({ em, event }) => {
    const { id, to, amount } = event.payload.payment
    em.create(Deposit, { id, customer: to, amount: `${amount}` })
  },
  revert: async ({ em, event }) => em.remove(await em.findOneOrFail(Deposit, event.payload.payment.id)),
})

const eth = defineNetwork({ id: "eth", module: evmRpc, config: { chain_id: 1, url: "env:RPC_URL", confirmations: 12 } })

export const service = await Blockwatcher.start({
  storage: layerSqlite({ path: "data/deposits.db" }),
  eventStore: EventStore.layerRuntime({ entities: [Deposit], prepare: (orm) => orm.schema.update({ safe: true }) }),
  actions: [credit],
  resources: {
    networks: [eth],
    lists: [{ id: "customers", values: [] }],
  },
})
export const addCustomer = (address: string) => service.resources.changeList("customers", { add: [address] })
if (import.meta.main) process.once("SIGINT", service.stop).once("SIGTERM", service.stop)
