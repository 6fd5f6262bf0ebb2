import { globSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { startServe, temporaryFolder } from "../../../support/process.ts"
import { run } from "../../../support/setup.ts"
import { SolanaLedger } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { alice, payAlice } from "./watch.ts"

describe("init and add", () => {
  it.live("lead from a Solana node and a wallet to a deposit in the log, which calls the source experimental", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      payAlice(ledger, 3)
      const [node, cwd] = [yield* solanaNode(ledger), yield* temporaryFolder]
      const init = yield* run(cwd, "init", "--rpc-url", node.url, "--yes")
      assert.strictEqual(init.code, 0, init.text)
      assert.include(init.text, "--network solana-local")

      const add = yield* run(cwd, "add", alice, "--yes")
      assert.strictEqual(add.code, 0, add.text)
      assert.match(add.text, /^deposits +1 time/m)
      assert.isNotEmpty(globSync("my-seeds/monitors/*.yaml", { cwd }))

      const server = yield* startServe({}, { cwd })
      const log = () => server.output.stdout + server.output.stderr
      yield* server.waitUntil("the deposit is logged", () => log().includes("received 3 SOL"))
      assert.match(log(), /solana-rpc is experimental: it was tested against LiteSVM/)
    }),
  )
})
