/* Runs the service of the guide "Credit deposits", which two other guides build on. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import type { Address } from "viem"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { printed } from "../../support/code-blocks.ts"
import { freePort } from "../../support/free-port.ts"
import { graphqlData } from "../../support/graphql.ts"
import { Client } from "../../support/postgres.ts"
import { postgresTool } from "../../support/programs.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { callData, StandardContracts } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { FAST_POLLING, makeProject, NO_SOURCIFY } from "../guide.ts"
import { ALICE, BOB, CAROL, DAI, HOT_WALLET, USDC } from "./addresses.ts"
import { untilPrinted } from "./program-output.ts"
import { placeToken } from "./token.ts"

export const DEPOSITS = "docs/guides/deposits.md"

export const usdc = (amount: number): bigint => BigInt(amount * 1e6)

const API_TOKEN = "0123456789abcdef".repeat(4)

const CHECKPOINT = '{ network(id: "eth") { checkpoint { cursor { primary } } } }'
type Checkpoint = { network: { checkpoint: { cursor: { primary: string } } | null } }

const STARTED = "the service has started"
const FRAGMENT_DONE = "the fragment has run"

/** Is appended to main.ts, so that a signal runs a fragment of a page in the service. */
const FRAGMENT_RUNNER = `
Object.assign(globalThis, { runtime, pool })
process.on("SIGUSR2", () => import(\`./fragment.ts?\${Math.random()}\`).then(() => console.log("${FRAGMENT_DONE}")))
console.log("${STARTED}")`

/** A chain with test tokens at the addresses of USDC and DAI. Its head is block 199. */
const makeChain = Effect.gen(function* () {
  const node = yield* anvil(["--chain-id", "1"])
  const contracts = new StandardContracts(node)
  const head = wait(async () => Number(await node.client.getBlockNumber()))
  const mineTo = (block: number) => Effect.flatMap(head, (now) => wait(() => node.mine(block - now)))
  const mine = (blocks: number) => wait(() => node.mine(blocks))

  const forgedToken = yield* wait(() => contracts.token("USDC"))
  for (const address of [USDC, DAI] as const) yield* placeToken(node, address, forgedToken)
  for (const token of [USDC, DAI, forgedToken] as const)
    for (const holder of [ACCOUNT, HOT_WALLET])
      yield* wait(() => contracts.send(token, "mint(address,uint256)", holder, 10n ** 24n))
  yield* mineTo(199)

  /** Mines a block with one transfer. */
  const pay = (
    to: Address,
    amount: bigint,
    { token = USDC, from = ACCOUNT }: { token?: Address; from?: Address } = {},
  ) =>
    wait(() =>
      contracts.transact({ account: from, to: token, data: callData("transfer(address,uint256)", to, amount) }),
    )

  const payEther = (to: Address, value: bigint) => wait(() => contracts.transact({ to, value }))

  return { node, forgedToken, mine, mineTo, pay, payEther }
})

/** Makes the chain, the database and the project, with the files of the guide and of these later pages. */
export const makeDepositService = Effect.fnUntraced(function* (...laterPages: ReadonlyArray<string>) {
  const chain = yield* makeChain
  const databaseUrl = yield* newDatabase
  const port = yield* wait(freePort)
  const project = yield* makeProject([DEPOSITS, ...laterPages], {
    env: {
      DATABASE_URL: databaseUrl,
      RPC_URL: chain.node.url,
      BLOCKWATCHER_API_TOKEN: API_TOKEN,
    },
    port,
    adapt: [["port: 4000", `port: ${port}`], NO_SOURCIFY, FAST_POLLING, [/^psql/gm, postgresTool("psql")]],
  })

  project.edit("main.ts", /$/, FRAGMENT_RUNNER)
  project.edit(
    "credit.ts",
    /^/,
    `Object.assign(globalThis, ${JSON.stringify({ ALICE, BOB, CAROL, HOT_WALLET, USDC, DAI })})\n`,
  )

  const connect = Effect.acquireRelease(
    Effect.tap(
      Effect.sync(() => new Client({ connectionString: databaseUrl })),
      (client) => wait(() => client.connect()),
    ),
    (client) => wait(() => client.end()),
  )
  const database = yield* connect
  const query = (sql: string) => wait(async () => (await database.query(sql)).rows)
  /** What psql prints for a statement. */
  const psql = (sql: string) => project.run('psql -X $DATABASE_URL -c "$SQL"', { env: { SQL: sql } })
  yield* query(printed(DEPOSITS, "sql", "-- schema.sql"))

  /** Waits until the table `deposits` has exactly these rows, each written as `alice 400000000`. */
  const waitForDeposits = (...expected: ReadonlyArray<string>) =>
    waitFor(
      `the deposits are ${expected.join(", ")}`,
      query("select customer || ' ' || amount as deposit from deposits order by block"),
      (rows) => rows.map(({ deposit }) => deposit).join() === expected.join(),
    )

  const checkpoint = wait(async () => {
    const headers = { authorization: `Bearer ${API_TOKEN}` }
    const { network } = await graphqlData<Checkpoint>(`${project.origin}/graphql`, CHECKPOINT, {}, headers)
    return Number(network.checkpoint?.cursor.primary)
  })
  const waitUntilRead = (block: number) => waitFor(`block ${block} is read`, checkpoint, (read) => read >= block)

  const start = Effect.gen(function* () {
    const service = yield* project.start("exec node main.ts 2>&1")
    const log = () => service.output.stdout
    yield* untilPrinted(service, STARTED)
    const runFragment = Effect.fnUntraced(function* (code: string) {
      const { length } = log()
      writeFileSync(join(project.cwd, "fragment.ts"), code)
      yield* service.signal("SIGUSR2")
      yield* service.waitUntil("the fragment has run", () => log().includes(FRAGMENT_DONE, length))
    })
    return { ...service, log, runFragment }
  })

  return { ...project, chain, connect, psql, query, start, waitForDeposits, waitUntilRead }
})

/** The guide's code that signs up a customer, for Carol. */
export const ADD_CAROL = `const address = CAROL, customer = "carol"\n${printed(DEPOSITS, "typescript", "changeList")}`
