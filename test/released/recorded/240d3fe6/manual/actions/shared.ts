// shared.ts
import { EventType, layerSqlite, Schema } from "blockwatcher"

export const storage = layerSqlite({ path: "exchange.db" })

export const Reserved = EventType.make({
  name: "reserved",
  version: 1,
  schema: Schema.Struct({ customer: Schema.String, amount: Schema.BigInt }),
})
