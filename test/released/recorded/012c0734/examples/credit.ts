import { defineEntity, p } from "@mikro-orm/core"
import { Action, EventStore } from "blockwatcher"
import { bitcoinOutput } from "blockwatcher/plugins/bitcoin-rpc"
import { evmNativeTransfer } from "blockwatcher/plugins/evm-rpc"
import { solanaNativeBalance, solanaTokenBalance } from "blockwatcher/plugins/solana-rpc"

export const Deposit = defineEntity({
  name: "Deposit",
  properties: { id: p.text().primary(), network: p.text(), address: p.text(), amount: p.text() },
})

const WRAPPED_SOL = "So11111111111111111111111111111111111111112"
const onSolana = { network: "solana", direction: "in", include: ["changes"], predicate: "received > 0" } as const

export const credit = Action.whileStanding({
  name: "credit",
  on: [
    evmNativeTransfer({ id: "eth-in", network: "devnet", depth: "any", to: { list: "eth-customers" } }),
    bitcoinOutput({ id: "btc-in", network: "btc", to: { list: "btc-customers" } }),
    solanaNativeBalance({ ...onSolana, id: "sol-in", address: { list: "sol-customers" } }),
    solanaTokenBalance({ ...onSolana, id: "wrapped-sol-in", owner: { list: "sol-customers" }, mint: WRAPPED_SOL }),
  ],
  apply: ({ em, event: { matchId, network, payload } }) => {
    const address = "to" in payload ? payload.to : "owner" in payload ? payload.owner : payload.address
    const amount = "received" in payload ? payload.received : payload.value
    em.create(Deposit, { id: matchId, network, address, amount: `${amount}` })
  },
  revert: async ({ em, event }) => em.remove(await em.findOneOrFail(Deposit, event.matchId)),
})

const TABLE = "create table if not exists deposit (id text primary key, network text, address text, amount text)"

export const eventStore = EventStore.layerRuntime({
  entities: [Deposit],
  prepare: (orm) => orm.em.getConnection().execute(TABLE),
})
