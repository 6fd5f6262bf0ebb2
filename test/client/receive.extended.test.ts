import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Change } from "../../client/index.ts"
import { LEDGER_SECRET, printed, signed } from "../support/guide-receiver.ts"
import { newPool } from "../support/pool.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { newDatabase } from "../support/shared-postgres.ts"

const match = (id: string, number: number, value = "5") =>
  signed(
    id,
    JSON.stringify({ type: "match", id, monitor: "m", network: "net", event: { block: { number }, args: { value } } }),
    '{"matches":[[1,1]]}',
  )

const retraction = (id: string) => signed(`${id}-r`, JSON.stringify({ type: "retracted", match_id: id }), '{"life":1}')

const DEPOSITS = "create table deposits (id text primary key, block bigint, amount numeric)"

const carryOut = (change: Change, sql: (text: string, ...values: Array<unknown>) => Promise<unknown>) => {
  if (change.type === "revert") return sql("delete from deposits where id = $1", change.matchId)
  if (change.type === "reset") return sql("delete from deposits where block > $1", change.after.primary)
  const { id, cursor, event } = change.match
  return sql("insert into deposits values ($1, $2, $3)", id, cursor.primary, event.args.value)
}

it.live("the guide's store on PostgreSQL keeps simultaneous requests apart, and forgets a failed one", () =>
  Effect.gen(function* () {
    const folder = yield* temporaryFolder
    yield* writeFiles(folder, { "ledger.mjs": printed("postgres-ledger.js") })
    // Dropping the database may end a connection that is still closing.
    const pool = newPool(yield* newDatabase, 4)
    yield* Effect.addFinalizer(() => Effect.promise(() => pool.end()))
    yield* Effect.promise(async () => {
      const { TABLE, handle } = await import(join(folder, "ledger.mjs"))
      const send = (request: object): Promise<void> => handle(pool, LEDGER_SECRET, request, carryOut)
      await pool.query(`${TABLE}; ${DEPOSITS}`)
      assert.include(await send(match("kept", 9, "no number")).then(String, String), "numeric")
      const racing = [..."abcdefgh"].flatMap((id) => [match(id, 1), retraction(id), match(id, 1)])
      await Promise.all([...racing, match("kept", 9), match("kept", 9), match("lost", 10)].map(send))
      await send(
        signed(
          "reset",
          '{"type":"reset","network":"net","after":{"primary":9,"secondary":2147483647}}',
          '{"generation":60}',
        ),
      )
      assert.deepStrictEqual((await pool.query("select id from deposits")).rows, [{ id: "kept" }])
    })
  }),
)
