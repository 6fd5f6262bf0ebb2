import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { launchNode } from "../../../../support/process.ts"
import { newDatabase } from "../../../../support/shared-postgres.ts"
import { newPath, onPostgres, onSqlite } from "../../../storage/backup/databases.ts"
import { calm, EDGE, makeBoardPoster } from "./board-poster.ts"

const DATABASES = { SQLite: [newPath, onSqlite], PostgreSQL: [newDatabase, onPostgres] } as const

/** What the next owner posts. Before the commit, the alerts are posted again and get new receipts. */
const POSTS = {
  "deliver:after": ["1", "2", "ok 1 @1", "-1 @1", "-2 @2", "-ok 1 @1"],
  "settle:after": ["ok 1 @41", "-1 @41", "-2 @42", "-ok 1 @41"],
}

for (const [name, [newPlace, on]] of Object.entries(DATABASES)) {
  describe(`on ${name}`, { tags: [name] }, () => {
    for (const [point, expected] of Object.entries(POSTS)) {
      it.live(`the next owner corrects what a process posted before its SIGKILL at ${point}`, () =>
        Effect.gen(function* () {
          const place = yield* newPlace
          const poster = yield* makeBoardPoster({ database: on(place), monitor: EDGE })
          yield* poster.stop
          const program = join(import.meta.dirname, "killed-program.ts")
          const { ended, output } = yield* launchNode([program, place, point], { cwd: import.meta.dirname, env: {} })
          assert.strictEqual(yield* ended, "SIGKILL", output.stderr)
          poster.append(1, 2)
          yield* poster.start()
          yield* poster.mine(calm(1))
          yield* poster.reorganise(0)
          assert.deepStrictEqual(poster.board.words, expected)
        }),
      )
    }
  })
}
