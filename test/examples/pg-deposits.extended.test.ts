import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../server/devnet/simulated/transfer.ts"
import { newPool } from "../support/pool.ts"
import { launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { exampleText } from "../support/user-files.ts"
import { waitFor } from "../support/wait.ts"

const ROOT = join(import.meta.dirname, "../..")

/** With `DIES`, it is killed right after its fifth write, before the runtime has heard of it. */
const MAIN = `import { Pool } from "${import.meta.resolve("pg")}"
import { Blockwatcher, layerSqlite } from "${ROOT}/core/index.ts"
import evmRpc, { evmDeposits } from "${ROOT}/plugins/sources/evm-rpc/index.ts"
import { credit, TABLE } from "./pg-deposits.mjs"

const pool = new Pool({ connectionString: process.env.DATABASE_URL })
await pool.query(TABLE)
let writes = 0
const query = async (...statement) => {
  await pool.query(...statement)
  if (++writes === 5 && process.env.DIES) process.kill(process.pid, "SIGKILL")
}
const deposits = evmDeposits({ network: "net", list: "customers", tokens: ["${addressOf(1)}"], coin: false })
const config = { chain_id: 31337, url: process.env.RPC_URL, confirmations: 0, start: 1, poll_interval_ms: 50 }
const runtime = await Blockwatcher.start({
  storage: layerSqlite({ path: "runtime.db" }),
  plugins: [evmRpc],
  actions: [credit({ query }, deposits)],
  resources: { networks: [{ id: "net", module: "evm-rpc", config }], lists: [{ id: "customers", values: ["${addressOf(3)}"] }] },
})
if (process.env.IS_FIRST_START) await runtime.resources.releaseHold()`

const paying = (amount: number) => (block: number) => [transfer(1, 2, 3, amount + block)]

it.live("the example's action for pg holds each payment once through a kill, a fork and the fork's return", () =>
  Effect.gen(function* () {
    const chain = new SimulatedChain({ chainId: 31337 }).mine(8, paying(100))
    const env = { RPC_URL: (yield* simulatedNode(chain)).url, DATABASE_URL: yield* newDatabase }
    const cwd = yield* temporaryFolder
    const recipe = exampleText("pg-deposits.js").replace('"blockwatcher"', `"${ROOT}/core/index.ts"`)
    yield* writeFiles(cwd, { "pg-deposits.mjs": recipe, "main.mjs": MAIN })
    // Dropping the database may end a connection that is still closing.
    const pool = newPool(env.DATABASE_URL)
    yield* Effect.addFinalizer(() => Effect.promise(() => pool.end()))
    const credited = Effect.promise(() => pool.query("select amount from deposits where canonical order by amount"))
    const equalsChain = Effect.suspend(() => {
      const paid = chain.canonicalLogs(1).map(({ log }) => Number(log.data))
      const amounts = Effect.map(credited, ({ rows }) => rows.map(({ amount }) => amount).join())
      return waitFor(`the deposits are ${paid.join()}`, amounts, (held) => held === paid.join())
    })

    const killed = yield* launchNode(["main.mjs"], { cwd, env: { ...env, DIES: "yes", IS_FIRST_START: "yes" } })
    assert.strictEqual(yield* killed.ended, "SIGKILL", killed.output.stderr)
    const first = chain.reorg(6, { length: 7, logs: paying(200) })
    yield* launchNode(["main.mjs"], { cwd, env })
    yield* equalsChain
    chain.restore(first)
    chain.mine(2, paying(100))
    yield* equalsChain
  }),
)
