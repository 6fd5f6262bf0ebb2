import { globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseDocument } from "yaml"
import { shortHex } from "../../../../core/plugin/index.ts"
import { ADMIN_SLOTS } from "../../../../plugins/sources/evm-rpc/inspection/proxies.ts"
import { call } from "../../../incidents/chain.ts"
import { anvil } from "../../../support/anvil.ts"
import { MINUTE_MS, THIEF } from "../../../support/constants.ts"
import { graphqlData } from "../../../support/graphql.ts"
import { deployContracts, USD } from "../../../support/plans/deployment.ts"
import { startNode } from "../../../support/plans/newcomer.ts"
import { BIN, launchNode, startServe, temporaryFolder } from "../../../support/process.ts"
import { StandardContracts } from "../../../support/standard-contracts.ts"
import { wait, waitFor } from "../../../support/wait.ts"

const REAL_TIME = { now: Date.now, delayRequest: () => Promise.resolve() }

it.live(
  "init, watch and serve guard the first and the last of 30 addresses on Alchemy's plan",
  () =>
    Effect.gen(function* () {
      const node = yield* anvil()
      const deployment = yield* wait(() => deployContracts(node, "Ethereum", { safes: 10, vaults: 20 }))
      const { token, safes, vaults, stage } = deployment
      const [safe, vault] = [safes[0]!, vaults.at(-1)!]
      const admin = yield* wait(() => new StandardContracts(node).addressIn(vault, ADMIN_SLOTS["eip-1967"]))
      const attacks = yield* wait(async () => [
        await stage(await safe.signed(call(token, "transfer(address,uint256)", THIEF, 900_000n * USD))),
        await stage(call(token, "burn(address,uint256)", vault, 900_000n * USD)),
        await stage(await safe.signed(call(safe.address, "addOwnerWithThreshold(address,uint256)", THIEF, 2))),
        await stage(call(admin, "transferOwnership(address)", THIEF)),
      ])
      const { chain, url, meter } = yield* startNode(REAL_TIME, "alchemy", "Ethereum", deployment)
      const options = { cwd: yield* temporaryFolder, env: { RPC_URL: url, BLOCKWATCHER_PORT: "0" } }
      const run = Effect.fnUntraced(function* (...args: ReadonlyArray<string>) {
        const { ended, output } = yield* launchNode([BIN, ...args, "--yes"], options)
        assert.strictEqual(yield* ended, 0, output.stdout + output.stderr)
      })

      yield* run("init", "--rpc-url", "env:RPC_URL", "--for", "alerts")
      // The chain has a public id, so its ABIs would be looked up on the internet.
      const network = globSync(join(options.cwd, "my-seeds/networks/*"))[0]!
      const seed = parseDocument(readFileSync(network, "utf8"))
      seed.setIn(["config", "abi_services"], false)
      writeFileSync(network, String(seed))
      yield* run("watch", ...safes.map(({ address }) => address), ...vaults)
      const server = yield* startServe({ SEEDS_DIR: "my-seeds", DATABASE_URL: "sqlite:rows.db" }, options)
      const addresses = Effect.map(
        wait(() => graphqlData(server.url, "{ watches { addresses { summary } } }")),
        ({ watches }): ReadonlyArray<{ readonly summary: string | null }> => watches[0].addresses,
      )
      const areInspected = Effect.map(Effect.delay(addresses, 1000), (all) =>
        all.every(({ summary }) => summary !== null),
      )
      yield* waitFor("all are inspected", areInspected, Boolean, 10 * MINUTE_MS)
      assert.isBelow(meter.spent, 100_000)

      for (const attack of attacks) chain.play(attack)
      const pages = [
        `USDC is leaving Safe ${shortHex(safe.address)}`,
        `USDC is leaving .*${shortHex(vault)}`,
        `Safe ${shortHex(safe.address)}.*${shortHex(THIEF)} is now an owner`,
        `${shortHex(admin)}.*${shortHex(THIEF)}`,
      ].map((words) => new RegExp(`\\[critical\\] .*${words}`, "i"))
      const printed = Effect.sync(() => server.output.stdout + server.output.stderr)
      yield* waitFor("each attack pages", printed, (text) => pages.every((page) => page.test(text)))
    }),
  { tags: ["SQLite"] },
)
