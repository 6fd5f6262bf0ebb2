import { existsSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { BIN, launchNode, newUser, temporaryFolder } from "../../support/process.ts"
import { FakeEngine } from "../fake-engine.ts"
import { serve } from "./support.ts"

/** A port that is in use on 127.0.0.1, so that no server of these tests can listen on all addresses with it. */
const takenPort = Effect.map(serve({}), (url) => Number(new URL(url).port))

it.live("a program's server refuses to listen beyond loopback without a token", () =>
  Effect.gen(function* () {
    const place = { host: "0.0.0.0", port: yield* takenPort }
    for (const open of [false, true]) {
      const refusal = yield* Effect.flip(serve({ ...place, open }))
      assert.strictEqual(refusal.code, "TOKEN_REQUIRED")
      assert.include(refusal.message, "token")
    }

    for (const access of [{ token: Redacted.make("s3cret") }, { authenticate: () => Effect.succeed(null) }]) {
      const { code } = yield* Effect.flip(serve({ ...place, ...access }))
      assert.strictEqual(code, "EADDRINUSE")
    }
  }).pipe(Effect.provide(new FakeEngine().layer)),
)

it.live("`serve` refuses to listen beyond loopback without a token, before it opens its database", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    const env = {
      ...newUser(cwd),
      BLOCKWATCHER_HOST: "0.0.0.0",
      BLOCKWATCHER_PORT: `${yield* takenPort}`,
      BLOCKWATCHER_DATABASE_URL: "sqlite:data.db",
    }
    const { ended, output } = yield* launchNode([BIN, "serve"], { cwd, env })
    yield* ended
    assert.include(output.stderr, "set BLOCKWATCHER_API_TOKEN")
    assert.isFalse(existsSync(`${cwd}/data.db`))
  }).pipe(Effect.provide(new FakeEngine().layer)),
)
