import { cpSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { deployReserve } from "../../../server/devnet/reserve.ts"
import { stageTheft } from "../../../server/devnet/theft.ts"
import { deployToken } from "../../../server/devnet/token.ts"
import { makeWallet } from "../../../server/devnet/wallet.ts"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { printed } from "../../support/code-blocks.ts"
import { freePort } from "../../support/free-port.ts"
import { graphql } from "../../support/graphql.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../../support/process.ts"
import { ENV, run } from "../../support/setup.ts"
import { waitFor } from "../../support/wait.ts"

const PAGE = "docs/reference/console.md"

const withoutDuration = (line: string) => line.replace(/ in \d[^,]*,/, ",")

const ALARM = withoutDuration(printed(PAGE, "text", "[critical]").trim())

const ENDING = /Resolved|reorg/

const BOOKING = /^The ledger (credits|reverts) (\d+) DEVD; (\S+) now has (\S+) DEVD/gm

const WATCHES = "{ watches { addresses { address inspectedAt error } } }"

const MY_TRANSFERS = {
  id: "my-transfers",
  network: "devnet",
  selector: {
    kind: "event",
    address: "0x5FbDB2315678afecb367f032d93F642f64180aa3",
    event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    include: ["token"],
  },
  predicate: "args.value > units('100', 6)",
  sinks: [],
}

/** Starts the demo, and returns as soon as it has printed its banner. */
const startDemo = Effect.fnUntraced(function* (cwd: string, variables: Readonly<Record<string, string>> = {}) {
  const port = yield* Effect.promise(freePort)
  const demo = yield* launchNode([BIN, "devnet"], { cwd, env: { ...ENV, BLOCKWATCHER_PORT: `${port}`, ...variables } })
  const { output } = demo
  yield* demo.waitUntil("it is up", () => /npx blockwatcher backtest.*\n/.test(output.stdout))
  assert.include(output.stdout, `messages link to http://127.0.0.1:${port}/`)
  const commands = Array.from(output.stdout.matchAll(/^ +npx blockwatcher (.+)/gm), ([, command]) => command!)
  return {
    ...demo,
    port,
    commands,
    /** The theft, without the time that a command takes to start. */
    rob: stageTheft(Number(/devnet-theft --port (\d+)/.exec(output.stdout)![1])),
    messages: () => [...(output.stdout.match(/^\[\w+\] .*Devnet Reserve.*/gm) ?? [])],
    query: (text: string) => Effect.promise(async () => (await graphql(`http://127.0.0.1:${port}/graphql`, text)).data),
    runPrinted: Effect.fnUntraced(function* (name: string) {
      const { code, text } = yield* run(cwd, ...commands.find((line) => line.startsWith(`${name} `))!.split(" "))
      assert.strictEqual(code, 0, text)
      return text
    }),
  }
})

type Demo = Effect.Success<ReturnType<typeof startDemo>>

/** Waits for the documented alarm, after the message `from`. It must be in the terminal, and open in the console. */
const assertPages = Effect.fnUntraced(function* (demo: Demo, from: () => number = () => 0) {
  const alarm = () =>
    from() < 0
      ? undefined
      : demo
          .messages()
          .slice(from())
          .find((line) => !ENDING.test(line))
  yield* waitFor("the alarm is printed", Effect.sync(demo.messages), () => alarm() !== undefined)
  assert.strictEqual(withoutDuration(alarm()!), ALARM)
  const alerts = demo.query("{ alerts(first: 20) { edges { node { message { severity title } } } } }")
  yield* waitFor("the alert is open", alerts, (open) =>
    JSON.stringify(open).includes('{"severity":"CRITICAL","title":"DEVD is leaving Devnet Reserve"}'),
  )
})

/** Checks that the demo has neither its action nor a part of it, about which a server could report a fault. */
const assertRunsNoAction = Effect.fnUntraced(function* ({ query, output }: Demo) {
  const { sinks, ...others } = yield* query("{ actions { name } lists { id } sinks { id } }")
  assert.deepStrictEqual(others, { actions: [], lists: [] })
  assert.notDeepInclude(sinks, { id: "actions" })
  assert.notMatch(output.stdout + output.stderr, /\bactions?\b|deposit/i)
})

describe("the demo", () => {
  it.live("watches its contracts, and pages for a theft right after its banner and for the next one", () =>
    Effect.gen(function* () {
      const demo = yield* startDemo(yield* temporaryFolder)
      assert.deepStrictEqual(demo.messages(), [])
      yield* demo.rob
      yield* assertPages(demo)

      const addresses = yield* waitFor(
        "every address is inspected",
        Effect.map(demo.query(WATCHES), ({ watches }) => watches[0].addresses as Array<Record<string, unknown>>),
        (all) => all.every(({ inspectedAt }) => inspectedAt !== null),
      )
      const listed = demo.output.stdout.matchAll(/^ {2}(?:token|vault|feed|reserve) .*?(0x\w{40})/gm)
      assert.sameDeepMembers(
        addresses.map(({ address, error }) => ({ address, error })),
        Array.from(listed, ([, address]) => ({ address, error: null })),
      )

      assert.notMatch(demo.output.stdout, /^\[(warning|critical)\] (?!DEVD is leaving Devnet Reserve)/m)
      assert.notMatch(demo.output.stdout, /^\[info\] (Large transfer|New allowance).*0x/m)

      const controlOf = (name: string) => {
        const address = new RegExp(`^ {2}${name} +(0x\\w+)`, "m").exec(demo.output.stdout)![1]
        const query = demo.query(`{ inspectAddress(network: "devnet", address: "${address}") { control } }`)
        return Effect.map(query, ({ inspectAddress }) => inspectAddress.control.join("\n") as string)
      }
      assert.match(yield* controlOf("reserve"), /^Its owner is the account .*obeys a single key/)
      assert.match(yield* controlOf("vault"), /^Its owner is the timelock .*by 2 d.*\nThe admin .* is the account/)

      // The second alarm counts only after the first has ended. A reorg of its sample can end it too.
      yield* demo.runPrinted("devnet-theft")
      yield* assertPages(demo, () => demo.messages().findLastIndex((line) => ENDING.test(line)))
    }),
  )

  it.live("keeps the open alert below the traffic in a terminal", () =>
    Effect.gen(function* () {
      const asTerminal = `import tty from "node:tty"; import { syncBuiltinESMExports as sync } from "node:module"; tty.isatty = (fd) => fd === 1; sync(); process.stdout.isTTY = true`
      const demo = yield* startDemo(yield* temporaryFolder, {
        NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(asTerminal)}`,
        FORCE_COLOR: "1",
        TERM: "xterm",
      })
      yield* demo.rob
      yield* demo.waitUntil("the alert follows a transfer", () =>
        /Large transfer.*\n.*ALERT: DEVD is leaving Devnet Reserve; open http/.test(demo.output.stdout),
      )
      assert.include(demo.output.stdout, "\u001B[31m[critical] DEVD is leaving")
      assert.include(demo.output.stdout, "\u001B[2m[info] Large transfer")
    }),
  )

  it.live("pages again when it is started a second time on the same database", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      for (let start = 0; start < 2; start++) {
        const demo = yield* startDemo(cwd, { BLOCKWATCHER_DATABASE_URL: "sqlite:demo.db" })
        yield* demo.rob
        yield* assertPages(demo)
        yield* assertRunsNoAction(demo)
        assert.strictEqual(yield* demo.stop, 0)
      }
    }),
  )

  it.live("prints the documented commands, watch before add, and runs what they write", () =>
    Effect.gen(function* () {
      const demo = yield* startDemo(yield* temporaryFolder)
      const taught = demo.commands.slice(0, 3).map((line) => line.replace(/ --(seeds|port).*/, ""))
      assert.deepStrictEqual(
        taught.map((line) => line.split(" ")[0]),
        ["devnet-theft", "watch", "add"],
      )
      for (const line of taught) assert.include(printed(PAGE, "sh", "devnet-theft"), `npx blockwatcher ${line} --`)

      yield* demo.runPrinted("watch")
      assert.match(yield* demo.runPrinted("add"), /large-mint/)
      assert.match(yield* demo.runPrinted("backtest"), /Newest messages/)
      yield* demo.waitUntil("the added monitor runs", () => /monitor \S+-large-mint now runs/.test(demo.output.stdout))
      yield* demo.waitUntil("GOLD pages", () =>
        /^\[critical\] (\w+ of Devnet Gold changed|Devnet Gold paused)/m.test(demo.output.stdout),
      )
      assert.deepStrictEqual(demo.messages(), [])
      assert.notMatch(demo.output.stdout + demo.output.stderr, /level=WARN.*message="devnet: /)
      assert.strictEqual(yield* demo.stop, 0)
    }),
  )

  it.live("prints the amounts of a user's monitor in tokens, and logs one line for a reorg", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      cpSync(new URL("../../../seeds", import.meta.url), join(cwd, "mine"), { recursive: true })
      yield* writeFiles(cwd, { "mine/monitors/my-transfers.json": MY_TRANSFERS })
      const demo = yield* startDemo(cwd, { BLOCKWATCHER_SEEDS_DIR: "mine" })
      const { output, waitUntil } = demo
      yield* waitUntil("a match follows a retraction", () =>
        /Removed by a reorg[^]*my.transfers: (?!Removed).*\n/i.test(output.stdout),
      )
      assert.match(output.stdout, /my.transfers: .*\d DEVD from/i)
      assert.match(output.stdout, /devnet: a reorg replaced blocks \d+ to \d+/)
      assert.notMatch(output.stdout, /no longer canonical|roll(ing|ed) back|retracted \d+ match/)
      yield* assertRunsNoAction(demo)
    }),
  )

  it.live("credits deposits and reverts dropped ones, so that the documented reconcile is clean", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const { output, port, query, waitUntil } = yield* startDemo(cwd)
      yield* waitUntil("a credit follows a revert", () => /ledger reverts[^]*ledger credits/.test(output.stdout))

      const taught = /^npx blockwatcher (reconcile .+)/m.exec(printed(PAGE, "sh", "reconcile"))![1]!
      const { code, text } = yield* run(cwd, ...taught.split(" "), "--url", `http://127.0.0.1:${port}`)
      assert.strictEqual(code, 0, text)
      assert.match(text, /: [1-9]\d* payments?,[^]*What the action was given equals the chain/)
      assert.deepStrictEqual(yield* query("{ actions { name } faults { text } }"), {
        actions: [{ name: "credit" }],
        faults: [],
      })

      const balances = new Map<string, number>()
      for (const [line, step, amount, customer, balance] of output.stdout.matchAll(BOOKING)) {
        balances.set(customer!, (balances.get(customer!) ?? 0) + (step === "credits" ? 1 : -1) * Number(amount))
        assert.strictEqual(Number(balance), balances.get(customer!), line)
      }
      assert.isNotEmpty(balances)
    }),
  )

  it.live("runs only the seeds that it is given", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const network = readFileSync(new URL("../../../seeds/networks/devnet.json", import.meta.url), "utf8")
      yield* writeFiles(cwd, { "mine/networks/devnet.json": network })
      const demo = yield* startDemo(cwd, { BLOCKWATCHER_SEEDS_DIR: "mine" })
      assert.deepStrictEqual(yield* demo.query("{ networks { id } watches { id } monitors { id } routes { id } }"), {
        networks: [{ id: "devnet" }],
        watches: [],
        monitors: [],
        routes: [],
      })
    }),
  )
})

describe("the demo's theft", () => {
  it.live("refuses another local chain, and the demo's contracts under another chain id", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const { url, client } = yield* anvil()
      const isRefused = Effect.gen(function* () {
        const head = yield* Effect.promise(() => client.getBlockNumber())
        const { code, text } = yield* run(cwd, "devnet-theft", "--port", new URL(url).port)
        assert.strictEqual(code, 1)
        assert.include(text, "is not the demo's chain, so nothing was sent")
        assert.strictEqual(yield* Effect.promise(() => client.getBlockNumber()), head)
      })
      yield* deployToken(makeWallet(url), ACCOUNT, [ACCOUNT])
      yield* isRefused
      yield* deployReserve(makeWallet(url), ACCOUNT)
      yield* Effect.promise(() => client.request<any>({ method: "anvil_setChainId", params: [1] }))
      yield* isRefused
    }),
  )
})
