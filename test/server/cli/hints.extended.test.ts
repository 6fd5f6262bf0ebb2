import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { freePort } from "../../support/free-port.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../../support/process.ts"
import { startReceiver } from "../../support/receiver.ts"
import { ENV } from "../../support/setup.ts"

const outputOf = Effect.fnUntraced(function* (cwd: string, env: Record<string, string>, ...args: Array<string>) {
  const { ended, output } = yield* launchNode([BIN, ...args], { cwd, env: { ...ENV, ...env } })
  yield* ended
  return output.stdout + output.stderr
})

it.live("a hint names the program as the user has run it", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    const env = { BLOCKWATCHER_PORT: `${yield* Effect.promise(freePort)}` }
    const throughNpx = { ...env, npm_command: "exec" }
    assert.include(yield* outputOf(cwd, env, "status"), "Start it with `blockwatcher serve`")
    assert.include(yield* outputOf(cwd, throughNpx, "status"), "Start it with `npx blockwatcher serve`")
    assert.include(yield* outputOf(cwd, throughNpx, "status", "--jsno"), "Run npx blockwatcher status --help")
  }),
)

it.live("init says to restart a server that runs without the new heartbeat", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    const { origin } = yield* startReceiver()
    const network = { id: "local", module: "evm-rpc", config: { urls: [origin] } }
    yield* writeFiles(cwd, { "my-seeds/networks/local.json": JSON.stringify(network) })
    const env = { BLOCKWATCHER_PORT: new URL(origin).port }
    assert.match(
      yield* outputOf(cwd, env, "init", "--heartbeat-url", `${origin}/ping`),
      /Next\n +start or restart the server .* serve\nA server is running\. To restart it, stop it first\./,
    )
  }),
)
