import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse } from "yaml"
import { startServe, temporaryFolder } from "../../../support/process.ts"
import { run } from "../../../support/setup.ts"
import { SolanaLedger } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { alice, bob, payAlice } from "./watch.ts"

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

  it.live("write the monitors of a list's payments, and neither double nor drop a token", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      const [usd, eur] = [ledger.createMint("usd", 6).address, ledger.createMint("eur", 6).address]
      payAlice(ledger, 3)
      const [node, cwd] = [yield* solanaNode(ledger), yield* temporaryFolder]
      const init = yield* run(cwd, "init", "--rpc-url", node.url, "--for", "deposits", "--network", "sol", "--yes")
      assert.include(init.text, "--preset deposits --set payments=true")
      const seed = (path: string) => join(cwd, "my-seeds", path)
      mkdirSync(seed("lists"))
      writeFileSync(seed("lists/customers.txt"), `${alice}\n`)
      const add = Effect.fnUntraced(function* (code: number, address: string, ...values: ReadonlyArray<string>) {
        const flags = ["list=customers", ...values].flatMap((value) => ["--set", value])
        const result = yield* run(cwd, "add", address, "--preset", "deposits", ...flags)
        assert.strictEqual(result.code, code, result.text)
        return result.text
      })
      yield* add(0, usd, "payments=false")
      assert.include(yield* add(1, usd, "payments=true", "own=[]"), "a second time")
      rmSync(seed("monitors"), { recursive: true })
      assert.include(yield* add(1, usd, "payments=true", "own=hot"), '"hot"')
      writeFileSync(seed("lists/hot.txt"), `${bob}\n`)
      assert.match(yield* add(0, usd, "payments=true", "own=hot"), /^deposits +1 time/m)
      assert.include(yield* add(1, eur, "payments=true", "own=hot"), "nothing was written")
      yield* add(0, usd, "payments=true", "own=hot", `assets=${eur}`)
      const { selector, predicate } = parse(readFileSync(seed("monitors/sol-customers-tokens.yaml"), "utf8"))
      assert.includeMembers(selector.mint, [usd, eur])
      assert.include(predicate, "list('hot')")

      writeFileSync(seed("lists/cold.txt"), `${alice}\n`)
      const files = () => ["coin", "tokens"].map((part) => readFileSync(seed(`monitors/sol-customers-${part}.yaml`)))
      const before = files()
      const refusal = yield* add(1, usd, "payments=true", "assets=", "own=cold")
      assert.include(refusal, `would drop the token ${eur} and the list hot`)
      assert.deepStrictEqual(files(), before)
      yield* add(0, usd, "payments=true", "own=hot,cold")

      // A new monitor must not lack the own wallets of its sibling either.
      rmSync(seed("monitors/sol-customers-tokens.yaml"))
      assert.include(yield* add(1, eur, "payments=true", "own=hot"), "would drop the list cold")
      const kept = yield* add(0, eur, "payments=true", "own=hot,cold", "predicate=payment.amount>5")
      assert.include(kept, `sol-customers-coin.yaml was written for ${usd}`)
    }),
  )
})
