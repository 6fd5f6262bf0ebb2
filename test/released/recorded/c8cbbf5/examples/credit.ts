import { defineEntity, p } from "@mikro-orm/core"
import { Schema } from "effect"
import { Action, EventStore, Match } from "blockwatcher"

export const Deposit = defineEntity({
  name: "Deposit",
  properties: { id: p.text().primary(), network: p.text(), address: p.text(), amount: p.text() },
})

const Payment = Schema.Struct({ to: Schema.String, value: Schema.String })
const BalanceChange = Schema.Struct({ address: Schema.String, value: Schema.String })

export const credit = Action.whileStanding({
  name: "credit",
  on: [Match.of("eth-in", Payment), Match.of("btc-in", Payment), Match.of("sol-in", BalanceChange)],
  apply: ({ em, event: { matchId, network, payload } }) => {
    const address = "to" in payload ? payload.to : payload.address
    em.create(Deposit, { id: matchId, network, address, amount: payload.value })
  },
  revert: async ({ em, event }) => em.remove(await em.findOneOrFail(Deposit, event.matchId)),
})

const TABLE = "create table if not exists deposit (id text primary key, network text, address text, amount text)"

export const eventStore = EventStore.layerRuntime({
  entities: [Deposit],
  prepare: (orm) => orm.em.getConnection().execute(TABLE),
})
