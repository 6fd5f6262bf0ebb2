import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Client } from "pg"
import { type Hex, pad, toEventSelector, toHex } from "viem"
import { anvil } from "../support/anvil.ts"
import { codeBlocks } from "../support/code-blocks.ts"
import { postgresServer } from "../support/postgres-server.ts"
import { nameIn } from "../support/postgres.ts"
import { launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { wait, waitFor, waitUntil } from "../support/wait.ts"

const postgres = postgresServer()

const EXAMPLE = join(import.meta.dirname, "../../examples/invoices.ts")
const addressOf = (number: number) => toHex(0xab00 + number, { size: 20 })
const [LATE, UNPAID, HELD] = [addressOf(0), addressOf(1), addressOf(2)]
const PAID = [HELD, ...Array.from({ length: 49 }, (_, i) => addressOf(3 + i))]
const ALL = [LATE, UNPAID, ...PAID]

const MAIN = `import { shop } from ${JSON.stringify(EXAMPLE)}
await shop.resources.changeList("invoices", { add: ${JSON.stringify(ALL)} })
console.log("the shop is open")`

const paymentTo = (address: Hex) => ({
  topics: [toEventSelector("Transfer(address,address,uint256)"), pad("0x11"), pad(address)],
  data: pad("0x05"),
})

it("the guide's recipe for deadlines is part of examples/invoices.ts", () =>
  assert.include(readFileSync(EXAMPLE, "utf8"), codeBlocks("js").find(({ code }) => code.includes("UNFINISHED"))!.code))

it.live("no paid invoice expires when two processes restart with a backlog of confirmed blocks", () =>
  Effect.gen(function* () {
    const [node, url, cwd] = yield* Effect.all([anvil(), postgres.database, temporaryFolder])
    const token = yield* wait(() => node.deployEmitter())
    const query = (sql: string) => wait(() => postgres.server.execute(nameIn(url), sql))
    yield* writeFiles(cwd, { "main.mjs": MAIN })
    const start = Effect.gen(function* () {
      const env = { DATABASE_URL: url, RPC_URL: node.url, TOKEN: token }
      const program = yield* launchNode(["--conditions=blockwatcher-source", "main.mjs"], { cwd, env })
      const isOpen = Effect.sync(() => program.output.stdout.includes("the shop is open"))
      yield* Effect.raceFirst(waitUntil("the shop is open", isOpen), program.ended)
      assert.isTrue(yield* isOpen, program.output.stderr)
      return program
    })
    yield* (yield* start).stop

    yield* wait(() => node.emit(token, PAID.map(paymentTo)))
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

    const untilSucceeded = (action: string, count: number) =>
      waitFor(
        `${count} deliveries of ${action} have succeeded`,
        query(
          `select 1 from blockwatcher.blockwatcher_action_deliveries where action = '${action}' and state = 'succeeded'`,
        ),
        (rows) => rows.length >= count,
      )
    const expired = query("select address from invoices where expired order by address")
    yield* untilSucceeded("expire", 8)
    assert.isEmpty(yield* expired)

    yield* wait(() => holder.query("rollback"))
    yield* untilSucceeded("credit", PAID.length + 1)
    yield* wait(() => node.mine(1))
    yield* waitFor("the next block expires invoices", expired, (rows) => rows.length > 0)
    assert.deepStrictEqual(yield* expired, [{ address: LATE }, { address: UNPAID }])
  }),
)
