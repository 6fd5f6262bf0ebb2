import { readFileSync } from "node:fs"
import { Effect } from "effect"
import { nameIn } from "../../support/postgres.ts"
import { sharedPostgres } from "../../support/shared-postgres.ts"
import { recorded } from "../releases.ts"
import { restorePostgres } from "../tables.ts"
import { startExchange } from "./exchange.ts"
import { RECORDED_CHAIN } from "./steps.ts"

/** The least rights with which 0.9.0 accepts a client, and those on the program's own tables. Never add to them. */
const RIGHTS = [
  "select, update, delete on blockwatcher_runs",
  "select, insert on blockwatcher_handled_deliveries, blockwatcher_events",
  "select, insert, update, delete on blockwatcher_applied_matches",
  "select, insert, update on blockwatcher_action_deliveries",
  "all on entry, entry_id_seq, seen, held",
]

/** Loads the exchange that 0.9.0 has recorded, a day later. Its client connects under a role that has only `RIGHTS`. */
export const restoreExchange = Effect.gen(function* () {
  const server = yield* sharedPostgres
  const runtime = yield* restorePostgres(server, "0.9.0", "ledger-runtime")
  const store = yield* restorePostgres(server, "0.9.0", "ledger-store")
  const role = `${nameIn(store)}_client`
  const urls = { runtime, store, client: Object.assign(new URL(store), { username: role, password: role }).href }
  const exchange = yield* startExchange({ server, urls, chain: RECORDED_CHAIN, date: "2026-01-02" })
  yield* exchange.sql(`create role ${role} login password '${role}'`)
  for (const right of RIGHTS) yield* exchange.sql(`grant ${right} to ${role}`)
  const { unansweredKey }: { unansweredKey: string } = JSON.parse(
    readFileSync(recorded("0.9.0", "ledger.json"), "utf8"),
  )
  return { ...exchange, unansweredKey }
})
