import { existsSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { migrations, RELEASED } from "../../core/storage/migrations/index.ts"
import { hasTodaysTables, postgresDump } from "../released/tables.ts"
import { printed } from "../support/code-blocks.ts"
import { assertShows, makeProject } from "./guide.ts"

const PAGE = "docs/guides/upgrading.md"

const command = (text: string) => printed(PAGE, "sh", text)

it("the releases have the formats that the guide names", () => {
  assert.isTrue(hasTodaysTables("0.10.0") && hasTodaysTables("0.11.0"))
  assert.include(postgresDump("0.6.0"), RELEASED.at(-1)!)
  assert.strictEqual(migrations.at(-2)!.name, RELEASED.at(-1))
})

it.live(
  "the guide's commands downgrade a database, upgrade it again, and export the automatic backup",
  () =>
    Effect.gen(function* () {
      const { cwd, run, start } = yield* makeProject([PAGE], { env: { BLOCKWATCHER_PORT: "0" } })
      const serveAndStop = Effect.gen(function* () {
        const { output, waitUntil, stop } = yield* start(command("blockwatcher serve"))
        yield* waitUntil("the server is up", () => output.stdout.includes("open http"))
        yield* stop
        return output.stdout + output.stderr
      })

      yield* run("mkdir seeds")
      yield* serveAndStop
      yield* run(command("npm install").replace(/^npm install.*/m, ""))

      assertShows(yield* run(command("downgrade")), printed(PAGE, "text", "Downgraded"))
      assertShows(yield* serveAndStop, printed(PAGE, "text", "backing up"))
      assert.isTrue(existsSync(join(cwd, "data/blockwatcher.db.before-upgrade")))
      assert.include(yield* run(command("--before-upgrade")), "to old-format.db")
    }),
  240_000,
)
