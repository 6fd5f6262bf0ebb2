/* Servers refuse to share a database with a release that has other tables, so their messages need not suit it. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { layerPostgres } from "blockwatcher"
import { nameIn } from "../support/postgres.ts"
import { newDatabase, sharedPostgres } from "../support/shared-postgres.ts"
import { isSince, RELEASES } from "./releases.ts"
import { postgresDump } from "./tables.ts"

const RENEW_LEASES = `UPDATE pipelines SET lease_owner = 'old-host boot namespace 4242 1 id cluster=old-host:1',
  lease_until = extract(epoch FROM clock_timestamp()) * 1000 + 600000`

it.live.each(RELEASES.filter((release) => isSince(release, "b9a265bb")))(
  "a server does not start while one of %s renews its leases",
  (release) =>
    Effect.gen(function* () {
      const [server, url] = [yield* sharedPostgres, yield* newDatabase]
      const execute = (statement: string) => Effect.promise(() => server.execute(nameIn(url), statement))
      yield* execute(postgresDump(release))
      yield* execute(RENEW_LEASES)
      yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.uninterruptible(execute(RENEW_LEASES)), 200)))
      const { message } = yield* Effect.flip(Layer.build(layerPostgres({ url })))
      assert.match(message, /a server of an older release still uses them.*Nothing was changed/s)
    }),
)
