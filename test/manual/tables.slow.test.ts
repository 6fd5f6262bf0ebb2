/* The table of "Consume matches", and its test in "Test actions". */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { writeFiles } from "../support/process.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { wait, waitFor } from "../support/wait.ts"
import { firstMissingLine, makeProject } from "./guide.ts"
import { ALICE, BOB, CAROL } from "./support/addresses.ts"
import { chainWithToken, CONSUMING } from "./support/consuming.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { logOf, untilShown } from "./support/program-output.ts"
import { placeToken } from "./support/token.ts"

const { command, shown } = pageBlocks(CONSUMING)

const SECOND_TOKEN = "0x2222222222222222222222222222222222222222"

/** The page's project with its tables, after Carol has got the second token and Alice has sent Bob 400. */
const setUp = Effect.gen(function* () {
  const chain = yield* chainWithToken
  yield* placeToken(chain.node, SECOND_TOKEN, chain.token)
  yield* wait(() => chain.contracts.send(SECOND_TOKEN, "mint(address,uint256)", CAROL, 50n))
  yield* chain.payBob(400n)
  yield* wait(() => chain.node.mine(2))

  const env = { RPC_URL: chain.node.url, DATABASE_URL: yield* newDatabase }
  const adapt = [["chain_id: 31337,", "chain_id: 31337, poll_interval_ms: 100,"]] as const
  const project = yield* makeProject([CONSUMING], { env, adapt })
  yield* project.run("psql $DATABASE_URL -f schema.sql")

  const balances = project.run(command("from balances"))
  const untilTableShows = (rows: string) =>
    waitFor(`the table shows ${rows}`, balances, (table) => firstMissingLine(table, rows) === undefined)
  const untilBobHas = (amount: number) => untilTableShows(`${BOB} | ${amount} …(2 rows)`)
  return { ...chain, ...project, env, untilTableShows, untilBobHas, launch: project.start("exec node table.ts") }
})

it.live("the balances stay right through a kill, a second process, a reorg and a restore", () =>
  Effect.gen(function* () {
    const { env, run, launch, payBob, reorg, untilTableShows, untilBobHas } = yield* setUp
    const database = { env: { BLOCKWATCHER_DATABASE_URL: `${env.DATABASE_URL}?schema=blockwatcher` } }

    const first = yield* launch
    yield* untilTableShows(shown("holder  | balance"))
    const second = yield* launch
    yield* second.waitUntil("it has started", () => logOf(second) !== "")
    for (const balance of [410, 420, 430]) {
      yield* payBob(10n)
      yield* untilBobHas(balance)
    }
    yield* reorg
    yield* untilBobHas(420)
    assert.strictEqual(yield* first.stop, 0)

    // The backup knows neither transfer. A reorg removes the second while the program is down.
    yield* run("npx blockwatcher backup backup.db", database)
    yield* payBob(7n)
    yield* payBob(20n)
    yield* untilBobHas(447)
    assert.strictEqual(yield* second.stop, 0)
    yield* reorg
    yield* run("npx blockwatcher restore backup.db", database)
    yield* payBob(1n)
    const third = yield* launch
    yield* untilBobHas(428)

    yield* third.kill
    yield* payBob(2n)
    yield* run('psql $DATABASE_URL -c "drop schema blockwatcher cascade"')
    yield* launch
    yield* untilBobHas(430)
  }),
)

it.live("only today's large holder is announced, once, and version 2 rebuilds the table beside version 1", () =>
  Effect.gen(function* () {
    const { edit, launch, payBob, untilTableShows, untilBobHas } = yield* setUp
    edit("table.ts", "\n", '\nimport { announce, LargeHolder } from "./announce.ts"\n')
    edit("table.ts", "Blockwatcher,", "Blockwatcher, fromPg,")
    edit("table.ts", "{ storage,", "{ storage, actions: [announce],")
    edit(
      "table.ts",
      'await db.query("commit")',
      `${printed(CONSUMING, "typescript", "batch.live")}await db.query("commit")`,
    )

    const first = yield* launch
    yield* untilBobHas(400)
    yield* payBob(300n)
    yield* untilShown(first, shown("large holder"))

    edit("resources.ts", "  address: [TOKEN],\n", printed(CONSUMING, "typescript", SECOND_TOKEN))
    const second = yield* launch
    yield* untilTableShows(`${shown("0x2222")}(3 rows)`)
    yield* payBob(5n)
    yield* untilTableShows(`${BOB} | 705 …(3 rows)`)
    assert.deepStrictEqual([yield* first.stop, yield* second.stop], [0, 0])
    assert.deepStrictEqual((logOf(first) + logOf(second)).match(/\w+(?= is a large holder)/g), [BOB])
  }),
)

it.live("the test kit feeds a table", () =>
  Effect.gen(function* () {
    const { cwd, run } = yield* makeProject([CONSUMING])
    const program = `
      import { startTest } from "blockwatcher/testing"
      import { local, transfers } from "./resources.ts"
      const ALICE = "${ALICE}"
      const save = ({ matches }) => matches.forEach(({ event }) => console.log(event.args.to, event.args.value))
      ${printed("docs/guides/testing.md", "typescript", "feed.batches")}`
    yield* writeFiles(cwd, { "check.ts": program })
    assert.include(yield* run("node check.ts"), `${ALICE} 400n`)
  }),
)
