/* The example of `batch` in the reference of actions, on the test kit. */
import { compileFunction } from "node:vm"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Action, fromPg } from "blockwatcher"
import evmRpc, { evmDeposits } from "blockwatcher/plugins/evm-rpc"
import { startTest } from "blockwatcher/testing"
import { printed } from "../../../support/code-blocks.ts"
import { newPool } from "../../../support/pool.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import { wait } from "../../../support/wait.ts"

const TOKEN = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"

const PAGE = "docs/reference/actions.md"

const ONE_STATEMENT = printed(PAGE, "javascript", "group by")

const LOOP = `
const ADD = "insert into accounts values ($1, $2) on conflict (id) do update set balance = accounts.balance + $2"
const add = async (tx, events, sign) => {
  for (const { payload } of events) await tx.query(ADD, [payload.payment.to, sign * payload.payment.amount])
}
${ONE_STATEMENT.slice(ONE_STATEMENT.indexOf("const credit"))}`

/** The statement that the manual warns of. */
const UPDATE_WITHOUT_SUM = `update accounts set balance = balance + u.amount
  from unnest($1::text[], $2::numeric[]) u (id, amount) where accounts.id = u.id`
const WRONG_UPDATE = ONE_STATEMENT.replace(/`[^`]+`/, () => JSON.stringify(UPDATE_WITHOUT_SUM))

/** Runs the action of an example. Returns Alice's balance after she gets 3 and 5 in one block, and after its reorg. */
const balancesWith = async (example: string, database: string) => {
  const pool = newPool(database)
  await using _ = { [Symbol.asyncDispose]: () => pool.end() }
  await pool.query("create table accounts (id text primary key, balance numeric not null)")
  await pool.query("insert into accounts values ($1, 0)", [ALICE])
  const balance = async () => Number((await pool.query("select sum(balance) from accounts")).rows[0].sum)

  const scope = { Action, evmDeposits, TOKEN, client: fromPg(pool, { isolation: "read committed" }) }
  const credit = compileFunction(`${example}\nreturn credit`, Object.keys(scope))(...Object.values(scope))
  const resources = {
    networks: [{ id: "eth", module: "evm-rpc", config: { chain_id: 31337, urls: ["env:RPC_URL"], confirmations: 0 } }],
    lists: [{ id: "customers", values: [ALICE] }],
  }
  await using app = await startTest(
    { plugins: [evmRpc], actions: [credit], resources },
    { database, crash: ["before-commit"] },
  )
  const [tokens] = evmDeposits({ network: "eth", list: "customers", tokens: [TOKEN], coin: false })
  await app.chain.emit(tokens, { args: { to: ALICE, value: 3n } }, { args: { to: ALICE, value: 5n } })
  const credited = await balance()
  await app.chain.reorganise(1)
  return [credited, await balance()]
}

const run = (example: string) => Effect.flatMap(newDatabase, (url) => wait(() => balancesWith(example, url)))

it.live.each([
  ["loop", LOOP],
  ["single statement", ONE_STATEMENT],
])("a %s credits two payments to one account, and reverts both", ([, example]) =>
  Effect.map(run(example!), (balances) => assert.deepStrictEqual(balances, [8, 0])),
)

it.live("the test kit shows that an update without a sum loses one of the two", () =>
  Effect.map(run(WRONG_UPDATE), ([credited]) => assert.oneOf(credited, [3, 5])),
)
