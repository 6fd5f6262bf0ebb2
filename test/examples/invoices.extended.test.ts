import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Client } from "pg"
import { type Hex, pad, toEventSelector, toHex } from "viem"
import { anvil } from "../support/anvil.ts"
import { postgresServer } from "../support/postgres-server.ts"
import { nameIn } from "../support/postgres.ts"
import { ACTION_RISKS } from "../support/payment-risks.ts"
import { launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { examplePath } from "../support/user-files.ts"
import { wait, waitFor, waitUntil } from "../support/wait.ts"

const postgres = postgresServer()

const EXAMPLE = examplePath("invoices.ts")
const addressOf = (number: number) => toHex(0xab00 + number, { size: 20 })
const [LATE, UNPAID, HELD] = [addressOf(0), addressOf(1), addressOf(2)]
const PAID = [HELD, ...Array.from({ length: 49 }, (_, i) => addressOf(3 + i))]
const ALL = [LATE, UNPAID, ...PAID]

/** Runs the shop. SIGUSR2 pauses and rewinds its network, and SIGHUP resumes it. */
const MAIN = `import { shop } from ${JSON.stringify(EXAMPLE)}
await shop.resources.changeList("invoices", { add: ${JSON.stringify(ALL)} })
process.on("SIGUSR2", async () => {
  await shop.resources.pauseNetwork("devnet")
  await shop.resources.rewindNetwork("devnet", { primary: 1, secondary: 0 })
})
process.on("SIGHUP", () => shop.resources.resumeNetwork("devnet"))
console.log("the shop is open")`

const paymentTo = (address: Hex, amount = 5) => ({
  topics: [toEventSelector("Transfer(address,address,uint256)"), pad("0x11"), pad(address)],
  data: toHex(amount, { size: 32 }),
})

/** A chain, a bank and the shop's database, in which the shop has run once. */
const openShop = Effect.gen(function* () {
  const [node, url, cwd, bank] = yield* Effect.all([anvil(), postgres.database, temporaryFolder, startReceiver()])
  const token = yield* wait(() => node.deployEmitter())
  const query = (sql: string) => wait(() => postgres.server.execute(nameIn(url), sql))
  yield* writeFiles(cwd, { "main.mjs": MAIN })
  const start = Effect.gen(function* () {
    const env = { DATABASE_URL: url, RPC_URL: node.url, BANK_URL: bank.origin, TOKEN: token }
    const program = yield* launchNode(["--conditions=blockwatcher-source", "main.mjs"], { cwd, env })
    const isOpen = Effect.sync(() => program.output.stdout.includes("the shop is open"))
    yield* Effect.raceFirst(waitUntil("the shop is open", isOpen), program.ended)
    assert.isTrue(yield* isOpen, program.output.stderr)
    assert.notMatch(program.output.stdout + program.output.stderr, ACTION_RISKS)
    return program
  })
  const deliveriesWhere = (condition: string) =>
    query(`select 1 from blockwatcher.blockwatcher_action_deliveries where ${condition}`)
  const untilSucceeded = (action: string, count: number) =>
    waitFor(
      `${count} deliveries of ${action} have succeeded`,
      deliveriesWhere(`action = '${action}' and state = 'succeeded'`),
      (rows) => rows.length >= count,
    )
  const expired = query("select address from invoices where expired order by address")
  yield* (yield* start).stop
  return { node, url, token, bank, query, start, deliveriesWhere, untilSucceeded, expired }
})

it.live("no paid invoice expires when two processes restart with a backlog of confirmed blocks", () =>
  Effect.gen(function* () {
    const { node, url, token, query, start, untilSucceeded, expired } = yield* openShop
    const payments = PAID.map((address) => paymentTo(address))
    yield* wait(() => node.emit(token, payments))
    const { timestamp } = yield* wait(() => node.client.getBlock())
    yield* query(`insert into invoices values ${ALL.map((address) => `('${address}', 5, ${timestamp})`).join()}`)
    yield* wait(() => node.client.increaseTime({ seconds: 60 }))
    yield* wait(() => node.emit(token, [paymentTo(LATE)]).then(() => node.mine(10)))

    // An uncommitted row holds up one credit, so that later blocks are certain to overtake it.
    yield* query("create unique index on payments (address)")
    const holder = yield* Effect.acquireRelease(
      Effect.sync(() => new Client(url)),
      (client) => wait(() => client.end()),
    )
    yield* wait(() => holder.connect())
    yield* wait(() => holder.query(`begin; insert into payments values ('held', '${HELD}', 0, 0)`))
    yield* Effect.all([start, start], { concurrency: 2 })

    yield* untilSucceeded("expire", 8)
    yield* untilSucceeded("credit", PAID.length)
    yield* wait(() => node.mine(1))
    yield* waitFor("other invoices expire in spite of the unfinished credit", expired, (rows) => rows.length >= 2)

    yield* wait(() => holder.query("rollback"))
    yield* untilSucceeded("credit", PAID.length + 1)
    assert.deepStrictEqual(yield* expired, [{ address: LATE }, { address: UNPAID }])
  }),
)

it.live("a rewind that applies payments in another order repeats no refund, and expires no paid invoice", () =>
  Effect.gen(function* () {
    const { node, token, bank, query, start, deliveriesWhere, untilSucceeded, expired } = yield* openShop
    const invoices = PAID.slice(0, 5)
    const payAll = (amount: number) => {
      const payments = invoices.map((address) => paymentTo(address, amount))
      return wait(() => node.emit(token, payments).then(() => node.mine(3)))
    }
    const assertRefunds = Effect.fnUntraced(function* (ofEach: Array<string>) {
      yield* waitFor("all deliveries have succeeded", deliveriesWhere("state <> 'succeeded'"), (rows) => !rows.length)
      const bodies = bank.requests.map(({ body }) => JSON.parse(body.toString()))
      for (const address of invoices) {
        const amounts = bodies.filter(({ invoice }) => invoice === address).map(({ amount }) => amount)
        assert.deepStrictEqual(amounts, ofEach)
      }
    })
    yield* payAll(3)
    yield* payAll(4)
    const { timestamp } = yield* wait(() => node.client.getBlock())
    yield* query(`insert into invoices values ${invoices.map((address) => `('${address}', 5, ${timestamp})`).join()}`)
    yield* wait(() => node.client.increaseTime({ seconds: 60 }).then(() => node.mine(5)))

    // A constraint fails the credits of 3 until those of 4 are in, so the earlier payments make the excess.
    yield* query("alter table payments add constraint held check (amount <> 3)")
    const shop = yield* start
    yield* untilSucceeded("credit", invoices.length)
    yield* query("alter table payments drop constraint held")
    yield* untilSucceeded("credit", 2 * invoices.length)
    yield* assertRefunds(["2"])

    // The network stays paused until all payments are reverted. This time, the later payments make the excess.
    yield* shop.signal("SIGUSR2")
    yield* waitFor("all payments are reverted", query("select 1 from payments"), (rows) => rows.length === 0)
    yield* query("alter table payments add constraint held check (amount <> 4)")
    yield* shop.signal("SIGHUP")
    yield* untilSucceeded("credit", 5 * invoices.length)
    yield* query("alter table payments drop constraint held")
    yield* untilSucceeded("credit", 6 * invoices.length)
    yield* assertRefunds(["2"])

    yield* payAll(1)
    yield* untilSucceeded("credit", 7 * invoices.length)
    yield* assertRefunds(["2", "1"])
    assert.isEmpty(yield* expired)
  }),
)
