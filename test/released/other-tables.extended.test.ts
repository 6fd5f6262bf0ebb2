/* Today's code refuses to share a database with any release, so what it writes and sends need not suit them. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { layerPostgres } from "blockwatcher"
import { nameIn } from "../support/postgres.ts"
import { newDatabase, sharedPostgres } from "../support/shared-postgres.ts"
import { isSince, type Release, RELEASES } from "./releases.ts"
import { postgresDump } from "./tables.ts"

const RENEW_LEASES = `UPDATE pipelines SET lease_owner = 'old-host boot namespace 4242 1 id cluster=old-host:1',
  lease_until = extract(epoch FROM clock_timestamp()) * 1000 + 600000`

const RENEW_ACTIONS = `UPDATE blockwatcher_known_actions SET known_until = extract(epoch FROM clock_timestamp()) * 1000 + 600000`

/** The error of a start on a release's database, while a statement runs again and again. */
const refusalBeside = Effect.fnUntraced(function* (release: Release, renewal: string) {
  const [server, url] = [yield* sharedPostgres, yield* newDatabase]
  const execute = (statement: string) => Effect.promise(() => server.execute(nameIn(url), statement))
  yield* execute(postgresDump(release))
  yield* execute(renewal)
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.uninterruptible(execute(renewal)), 200)))
  return (yield* Effect.flip(Layer.build(layerPostgres({ url })))).message
})

it.live.each(RELEASES.filter((release) => isSince(release, "b9a265bb")))(
  "a server does not start while one of %s renews its leases",
  (release) =>
    Effect.gen(function* () {
      const message = yield* refusalBeside(release, RENEW_LEASES)
      assert.match(message, /a server of an older release still uses them.*Nothing was changed/s)
    }),
)

// Later releases announce their process too, which lockout.extended.test.ts covers.
it.live.each(["0.7.0", "0.9.0"] as const)(
  "a server does not start while a worker of %s renews its actions",
  (release) =>
    Effect.gen(function* () {
      assert.match(yield* refusalBeside(release, RENEW_ACTIONS), /still uses them: a process runs the action "[\w-]+"/)
    }),
)
