import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { freePort } from "../../support/free-port.ts"
import { listen } from "../../support/listen.ts"
import { BIN, launchNode, temporaryFolder } from "../../support/process.ts"
import { wait } from "../../support/wait.ts"

const launchDemo = Effect.fnUntraced(function* (...flags: ReadonlyArray<string>) {
  return yield* launchNode([BIN, "devnet", ...flags], { cwd: yield* temporaryFolder, env: { BLOCKWATCHER_PORT: "0" } })
})

it.live("the demo's chain listens on --chain-port", () =>
  Effect.gen(function* () {
    const port = yield* wait(freePort)
    const demo = yield* launchDemo("--simulated", "--faults", "none", "--chain-port", `${port}`)
    yield* demo.waitUntil("its nodes are up", () => demo.output.stdout.includes("simulated nodes"))
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_chainId", params: [] })
    const answer = yield* wait(async () => (await fetch(`http://127.0.0.1:${port}`, { method: "POST", body })).json())
    expect(answer).toMatchObject({ result: "0x7a69" })
  }),
)

it.live("the demo takes no other port if that one is in use", () =>
  Effect.gen(function* () {
    const { port } = new URL(yield* listen((_, response) => response.end()))
    const demo = yield* launchDemo("--chain-port", port)
    expect(yield* demo.ended).toBe(1)
    expect(demo.output.stdout + demo.output.stderr).toContain(`the chain cannot start on port ${port}`)
  }),
)
