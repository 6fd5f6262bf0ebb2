import { symlinkSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad, toEventSelector, toHex } from "viem"
import { Anvil } from "../../../support/anvil.ts"
import { DRIZZLE_LEDGER } from "../../../support/drizzle-ledger.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { nameIn } from "../../../support/postgres.ts"
import { launchNode, launchProgram, temporaryFolder, writeFiles } from "../../../support/process.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { installed, linkLibraries } from "./libraries.ts"

const postgres = postgresServer()

const WALLET = pad("0x22", { size: 20 })

it.live("a ledger on Drizzle credits exactly, and reverts after drizzle-kit push", () =>
  Effect.gen(function* () {
    const anvil = yield* Effect.acquireRelease(
      wait(() => Anvil.start()),
      (started) => wait(() => started.stop()),
    )
    const [url, cwd, token] = [
      yield* postgres.database,
      yield* temporaryFolder,
      yield* wait(() => anvil.deployEmitter()),
    ]
    linkLibraries(cwd)
    symlinkSync(join(import.meta.dirname, "../../../.."), join(cwd, "node_modules/blockwatcher"))
    yield* writeFiles(cwd, DRIZZLE_LEDGER)
    const push = Effect.gen(function* () {
      const flags = ["--dialect=postgresql", "--schema=schema.ts", `--url=${url}`, "--force"]
      const kit = yield* launchProgram([process.execPath, join(installed(), "drizzle-kit/bin.cjs"), "push", ...flags], {
        cwd,
        env: {},
      })
      assert.strictEqual(yield* kit.ended, 0, kit.output.stderr)
    })
    const rows = wait(() => postgres.server.execute(nameIn(url), "select balance from accounts"))
    const untilBalance = (sum: bigint) =>
      waitFor(`the balance is ${sum}`, rows, ([row]) => row?.["balance"] === `${sum}`)

    const topics = [toEventSelector("Transfer(address,address,uint256)"), pad("0x11"), pad(WALLET)]
    for (const amount of [10n ** 30n, 1n]) yield* wait(() => anvil.emit(token, [{ topics, data: pad(toHex(amount)) }]))
    yield* push
    const env = { DATABASE_URL: url, RPC_URL: anvil.url, TOKEN: token, WALLET }
    const program = yield* launchNode(["--conditions=blockwatcher-source", "ledger.ts"], { cwd, env })
    yield* untilBalance(10n ** 30n + 1n)
    yield* push
    yield* wait(() => anvil.reorg(1).then(() => anvil.mine(1)))
    yield* untilBalance(10n ** 30n)
    assert.strictEqual(yield* program.stop, 0)
  }),
)
