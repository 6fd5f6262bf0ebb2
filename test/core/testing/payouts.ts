/* A program that keeps its events in a database of its own. Run as a file, it is a test that never ends. */
import { defineEntity, p } from "@mikro-orm/core"
import { Action, EventStore, EventType, Schema } from "blockwatcher"
import { startTest } from "blockwatcher/testing"

export const Withdrawal = EventType.make({ name: "withdrawal", version: 1, schema: Schema.Null })
export const entities = [defineEntity({ name: "Payout", properties: { id: p.text().primary() } })]

export const paying = (run = async () => {}, name = "pay") => Action.async({ name, on: Withdrawal, run })

/** Opens a PostgreSQL URL with one connection, or an SQLite file. */
export const openOrm = async (place: string) =>
  place.startsWith("postgres")
    ? (await import("@mikro-orm/postgresql")).MikroORM.init({ clientUrl: place, entities, pool: { max: 1 } })
    : (await import("@mikro-orm/sqlite")).MikroORM.init({ dbName: place, entities })

if (import.meta.main) {
  const place = process.argv[2]!
  const database = place.startsWith("postgres") ? place : await openOrm(place)
  const eventStore = typeof database === "string" ? EventStore.postgres(place, entities) : EventStore.layer(database)
  const actions = [paying(() => new Promise(() => console.log("paying")))]
  await (await startTest({ eventStore, actions }, { database })).emit(Withdrawal, null)
}
