import { appendFileSync } from "node:fs"
import { join } from "node:path"
import { it } from "@effect/vitest"
import { Effect } from "effect"
import { anvil } from "../support/anvil.ts"
import { printed } from "../support/code-blocks.ts"
import { provider } from "../support/plans.ts"
import { writeFiles } from "../support/process.ts"
import { StandardContracts } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"
import { pageBlocks } from "./support/page-blocks.ts"

const PAGE = "docs/guides/rpc-providers.md"
const { command, shown } = pageBlocks(PAGE)
const SAFE = "0x5aFE3855358E112B5647B952709E6165e1c1eEEe"
const BLOCKS = 300
const BLOCK_SECONDS = 12

it.live("init names the limits of a free plan, and watch estimates the calls", () =>
  Effect.gen(function* () {
    const genesisTime = Math.floor(Date.now() / 1000) - BLOCKS * BLOCK_SECONDS
    const chain = yield* anvil(["--chain-id", "1", "--timestamp", String(genesisTime)])
    yield* wait(() => new StandardContracts(chain).safeAt(SAFE))
    yield* wait(() => chain.client.mine({ blocks: BLOCKS, interval: BLOCK_SECONDS }))
    const freePlan = yield* provider("alchemy", chain.url)
    const { cwd, run } = yield* makeProject([], { env: { RPC_URL: freePlan.url } })

    assertShows(yield* run(command("blockwatcher init")), shown("The node serves"))

    const network = printed(PAGE, "yaml", "id: eth")
    yield* writeFiles(cwd, { "seeds/networks/eth.yaml": network })
    const second = yield* provider("infura", chain.url)
    appendFileSync(join(cwd, ".env"), `ETH_RPC_URL_2=${second.url}\nETH_RPC_URL_3=${chain.url}\n`)
    yield* run("npx blockwatcher check")

    assertShows(yield* run(command("blockwatcher watch")), shown("calls a day"))
  }),
)
