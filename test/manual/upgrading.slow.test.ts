import { existsSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { migrations, RELEASED } from "../../core/storage/migrations/index.ts"
import { hasTodaysTables, postgresDump } from "../released/tables.ts"
import { assertShows, makeProject, replaced } from "./guide.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { logOf } from "./support/program-output.ts"
import { startServer } from "./support/server.ts"

const PAGE = "docs/guides/upgrading.md"
const { command, shown } = pageBlocks(PAGE)

it("the releases have the formats that the guide names", () => {
  assert.isTrue(hasTodaysTables("0.10.0") && hasTodaysTables("0.11.0"))
  assert.include(postgresDump("0.6.0"), RELEASED.at(-1)!)
  assert.strictEqual(migrations.at(-2)!.name, RELEASED.at(-1))
})

it.live(
  "the guide's commands downgrade a database, upgrade it again, and export the automatic backup",
  () =>
    Effect.gen(function* () {
      const project = yield* makeProject([PAGE])
      const { cwd, run } = project
      const serveAndStop = Effect.gen(function* () {
        const server = yield* startServer(project, command("blockwatcher serve"))
        yield* server.stop
        return logOf(server)
      })

      yield* run("mkdir seeds")
      yield* serveAndStop
      yield* run(replaced(command("npm install"), /^npm install.*/m, ""))

      assertShows(yield* run(command("downgrade")), shown("Downgraded"))
      assertShows(yield* serveAndStop, shown("backing up"))
      assert.isTrue(existsSync(join(cwd, "data/blockwatcher.db.before-upgrade")))
      assert.include(yield* run(command("--before-upgrade")), "to old-format.db")
    }),
  240_000,
)
