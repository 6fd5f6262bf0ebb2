import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Actions, Blockwatcher } from "../../../../core/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { Deposited } from "../../actions/contract/fixtures.ts"
import { pay, PAYOUT } from "../../actions/contract/keys.ts"
import { backUp, newPath, onSqlite, sql } from "./databases.ts"

const request = (path: string) =>
  Actions.use(({ emit }) => emit(Deposited, PAYOUT, { key: "request" })).pipe(
    Effect.provide(Blockwatcher.layer({ storage: onSqlite(path).storage, actions: [pay] })),
  )

it.live("a backup holds the key of an event that is gone, under a hash that no release may change", () =>
  Effect.gen(function* () {
    const [original, restored] = [yield* newPath, yield* newPath]
    assert.strictEqual(yield* request(original), "40c1864b-1c73-4b32-a53e-7edac2102f82")
    sql(original, "DELETE FROM blockwatcher_action_deliveries", "DELETE FROM blockwatcher_events")
    yield* restore(onSqlite(restored), yield* backUp(onSqlite(original)), "auto")
    yield* request(restored)
    assert.isEmpty(sql(restored, "SELECT id FROM blockwatcher_events"))
  }),
)
