import { readFileSync, writeFileSync } from "node:fs"
import { gunzipSync } from "node:zlib"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import type { Page } from "playwright-core"
import bitcoinRpc from "../../plugins/sources/bitcoin-rpc/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { deployGovernor, VOTE } from "../plugins/sources/evm-rpc/queues/queues.ts"
import { BOB, byKey } from "../plugins/sources/evm-rpc/queues/safe/safe-watch.ts"
import { alice, carol } from "../plugins/sources/solana-rpc/watch.ts"
import { recorded, type Release } from "../released/releases.ts"
import { DAY, THIEF, WALLET } from "../support/constants.ts"
import governance from "../support/contracts/Governance.json" with { type: "json" }
import { waitForCheckpoint } from "../support/network.ts"
import { databaseFile, resourcesOf } from "../support/runtime.ts"
import { SOL, SolanaLedger, transferSol } from "../support/solana-ledger.ts"
import { solanaNode } from "../support/solana-node.ts"
import { callData, openZeppelin } from "../support/standard-contracts.ts"
import { wait, waitFor } from "../support/wait.ts"
import { assertAccessible, assertFitsPhone, settled } from "./support/looks.ts"
import { startConsole, type TestConsole } from "./support/start.ts"
import { reserveScene, startScene, timelockScene } from "./support/stories.ts"

const HOSTILE = `<img src=x onerror=alert(1)>${"W".repeat(30)}`
const PHONE = { width: 390, height: 844 }

const open = (app: TestConsole, link: string) =>
  wait(async () => {
    const page = await app.open(link)
    await page.setViewportSize(PHONE)
    return page
  })

/** Waits until a page's picture shows these texts. */
const shows = (page: Page, ...texts: ReadonlyArray<string | RegExp>) =>
  wait(async () => {
    const picture = page.getByRole("region", { name: /^The (loss|waiting call)$/ })
    for (const text of texts) await picture.getByText(text).first().waitFor()
  })

/** Checks that a page is accessible, takes no name for markup, and has these texts on a phone's first screen. */
const assertClear = (page: Page, ...texts: ReadonlyArray<string | RegExp>) =>
  wait(async () => {
    await assertAccessible(page)
    await assertFitsPhone(page)
    assert.strictEqual(await page.locator("main img").count(), 0)
    for (const text of texts) {
      const { y, height } = (await page.getByRole("region").getByText(text).first().boundingBox())!
      assert.isBelow(y + height, PHONE.height, `${text}`)
    }
  })

/** Waits until the first rows of the overview match. */
const overviewLists = (app: TestConsole, ...rows: ReadonlyArray<RegExp>) =>
  wait(async () => {
    const page = await app.open("/")
    const items = page.getByRole("region", { name: "Needs attention" }).getByRole("listitem")
    for (const [i, hasText] of rows.entries()) await items.nth(i).filter({ hasText }).waitFor()
    await page.close()
  })

const stagesOf = (page: Page) =>
  wait(() => page.getByRole("list", { name: "Stages" }).locator("strong").allInnerTexts())

it.live("a loss's page shows how much went where, as the loss grows, is retracted and loses its monitor", () =>
  Effect.gen(function* () {
    const app = yield* reserveScene(2, HOSTILE, { [THIEF]: `${HOSTILE}\u202e` })
    const link = yield* app.linkTo("funds-leaving", yield* app.withdraw(THIEF, 20))
    const page = yield* open(app, link)
    yield* shows(
      page,
      "−105,000 DEVD",
      "20 % of 525,000 DEVD",
      "Warning",
      "All went to",
      HOSTILE,
      THIEF,
      "420,000 DEVD",
    )
    yield* shows(page, /^When \d+ \w+ \d{4}, \d+:\d\d:\d\d.*–.*\d:\d\d:\d\d/)
    yield* assertClear(page, "−105,000 DEVD", THIEF, "420,000 DEVD")
    yield* wait(async () => {
      assert.strictEqual(await page.locator("article:visible, pre:visible").count(), 0)
      await page.getByRole("slider").press("Home")
    })
    yield* shows(page, "500,000 DEVD")
    yield* wait(() => app.api(`mutation { pauseSink(id: "slack") { id } }`))
    yield* overviewLists(app, /^Warning.*−105,000 DEVD 20 % of the balance/, /^Critical.*Sink slack/)

    const before = yield* wait(() => app.chain.client.getBlockNumber())
    const update = yield* app.linkTo("funds-leaving", yield* app.withdraw(WALLET, 90))
    yield* shows(page, "−483,000 DEVD", "Critical", "378,000 DEVD went to", WALLET, "105,000 DEVD went to")

    const monitor = yield* open(app, link)
    yield* wait(async () => {
      await monitor.getByText("Message and monitor").click()
      await monitor.getByRole("link", { name: /funds-leaving/ }).click()
      const predicate = monitor.getByText(/^has\(highest\.balance\)/).first()
      await predicate.waitFor({ state: "attached" })
      assert.isFalse(await predicate.isVisible())
      await monitor.getByText("Selector, predicate and gate").click()
      await predicate.waitFor()
      await monitor.getByText("Warning or Critical").waitFor()
      assert.notInclude(await monitor.locator("main").innerText(), "{{")
      await monitor.getByText("Template of its messages").click()
      await monitor.getByText("{{ message.text }}").waitFor()
    })
    yield* assertClear(monitor)
    yield* wait(() => monitor.close())

    yield* wait(async () => app.chain.reorg(Number((await app.chain.client.getBlockNumber()) - before)))
    yield* app.sample()
    yield* shows(page, "−105,000 DEVD", "All went to")
    yield* wait(async () => {
      const plot = page.getByRole("slider")
      await plot.press("End")
      await plot.and(page.locator('[aria-valuetext^="420,000 DEVD"]')).waitFor()
      assert.match((await plot.locator(".value-line").getAttribute("d"))!, /^M[^M]+L[^M]+$/, "the line is unbroken")
    })
    const retracted = yield* open(app, update)
    yield* wait(() => retracted.locator("s", { hasText: "−483,000 DEVD" }).waitFor())
    yield* shows(retracted, "No receiver is known for 105,000 DEVD", "Only the readings in its matches")
    yield* assertClear(retracted)
    yield* wait(() => retracted.close())

    yield* wait(() => app.api(`mutation { deleteWatch(id: "protocol") }`))
    yield* wait(() => page.reload())
    yield* shows(page, "−105,000 DEVD", THIEF, "Only the readings in its matches")
    yield* wait(() => page.getByText("It ended without a sign of recovery").waitFor())
    assert.deepEqual(app.takeTroubles(), [])
  }),
)

it.live("the link of a Safe's proposal follows it through a timelock until it is run", () =>
  Effect.gen(function* () {
    const app = yield* timelockScene(HOSTILE)
    const proposal = yield* app.proposeTakeover
    const told = (nth: number) => app.linkTo("safe-queued", proposal.safeTxHash, nth)
    const page = yield* open(app, yield* told(1))
    yield* shows(page, "Waits for signatures", "At least 1 of 2 signatures", "In the timelock for 2 d")
    yield* shows(page, "New owner", HOSTILE, THIEF, "−900,000 DEVD (90 %)", "Treasury")
    assert.deepEqual(yield* stagesOf(page), ["In the Safe's queue"])
    yield* wait(() => page.getByText("Domain hash").waitFor())
    yield* assertClear(page)

    proposal.confirmations.push(yield* byKey(BOB, proposal.safeTxHash))
    yield* told(2)
    yield* shows(page, "Can be scheduled now")
    yield* overviewLists(app, /Can be scheduled now/)
    yield* app.execute(proposal)
    yield* told(3)
    yield* shows(page, /^Can run in (2 d|47 h)/)
    assert.deepEqual(yield* stagesOf(page), ["In the Safe's queue", "Signed", "In the timelock"])
    yield* assertClear(page, /^Can run in/, "New owner")

    // No match tells that the time has come.
    yield* wait(() => page.clock.setFixedTime(Date.now() + 3 * DAY * 1000))
    yield* shows(page, "Can run now")
    yield* app.sample(2 * DAY)
    yield* app.runTakeover
    yield* told(4)
    yield* shows(page, "What it was to change", "New owner")
    assert.deepEqual(yield* stagesOf(page), ["In the Safe's queue", "Signed", "In the timelock", "Ready", "Was run"])
    assert.strictEqual(yield* wait(() => page.getByText(/^Resolved after/).count()), 0)
    assert.deepEqual(app.takeTroubles(), [])
  }),
)

it.live("a Safe's proposal to schedule a call in an AccessManager is not said to run that call", () =>
  Effect.gen(function* () {
    const app = yield* timelockScene("Exchange")
    const manager = yield* wait(() => app.contracts.deploy(openZeppelin("AccessManager"), "address", app.safe))
    const grant = callData("grantRole(uint64,address,uint32)", 0n, THIEF, 0)
    const data = callData("schedule(address,bytes,uint48)", manager, grant, 0)
    const proposal = yield* app.propose(app.safe, { to: manager, data })
    const page = yield* open(app, yield* app.linkTo("safe-queued", proposal.safeTxHash, 1))
    proposal.confirmations.push(yield* byKey(BOB, proposal.safeTxHash))
    yield* app.linkTo("safe-queued", proposal.safeTxHash, 2)
    yield* shows(page, "Can be scheduled now", "In the timelock")
  }),
)

it.live("the proposals of a governor keep their stages apart", () =>
  Effect.gen(function* () {
    const app = yield* startScene(0, {})
    const governor = yield* wait(() => deployGovernor(app.chain))
    const exchange = yield* wait(() => app.contracts.deploy(governance.Exchange, "address", governor.executor))
    yield* app.watch({ [exchange]: "Exchange" })
    const handover = [{ to: exchange, data: callData("transferOwnership(address)", THIEF) }]
    const told = (nth: number) => app.linkTo("proposal-created", governor.address, nth)
    yield* wait(() => governor.propose(handover, true))
    const defeated = yield* open(app, yield* told(1))
    const proposal = yield* wait(() => governor.propose(handover))
    const passing = yield* open(app, yield* told(2))
    yield* shows(passing, "Waits for the vote")
    yield* app.sample(VOTE)
    yield* shows(passing, "Can be scheduled now")
    yield* wait(proposal.queue)
    yield* told(5)
    yield* shows(passing, /^Can run in/)
    assert.deepEqual(yield* stagesOf(passing), ["Proposed", "Vote passed", "In the timelock"])
    yield* shows(defeated, "Defeated")
    assert.deepEqual(yield* stagesOf(defeated), ["Proposed", "Defeated"])
    assert.deepEqual(app.takeTroubles(), [])
  }),
)

it.live("a loss on Solana shows its largest receiver", () =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    ledger.setBalance(alice, 100n * SOL)
    ledger.mine()
    const { config } = yield* solanaNode(ledger)
    const networks = [{ id: "sol", module: "solana-rpc", config: { ...config, start: 1 } }]
    const app = yield* startConsole({ resources: { networks } })
    const { inspectAddress, generateMonitors, putMonitor } = resourcesOf(app.runtime)
    for (const { definition } of yield* generateMonitors(yield* inspectAddress("sol", alice), "funds-leaving", {}))
      yield* putMonitor(definition)
    yield* waitForCheckpoint(app.runtime, "sol", ledger.mine())
    ledger.send([transferSol(alice, carol, 70n * SOL)])
    ledger.mine()
    const found = wait(async () => (await app.api("{ matches { nodes { id } } }")).matches.nodes[0]?.id)
    const page = yield* open(app, `/matches/${yield* waitFor("the loss is stored", found, Boolean)}`)
    yield* shows(page, "−70 SOL", "70 % of 100 SOL", "The largest part went to", carol, "30 SOL")
    yield* assertClear(page, "−70 SOL", carol)
    assert.deepEqual(app.takeTroubles(), [])
  }),
)

const SPEND = ["646b1bb7", "−0.00000099 BTC", "1AoYfShz8nKPCokHT1zKNrkshkCwR5NLK2"]
const LOSS = [/^−600 /, "All went to", `0x${"11".repeat(20)}`]

/** For each release, how the ids of some of its matches begin, and what their pictures show. */
const STORED: ReadonlyArray<readonly [Release, ReadonlyArray<ReadonlyArray<string | RegExp>>]> = [
  ["0.4.0", [SPEND, ["3fb9e6eb"]]],
  ["0.5.0", [["4fd26937", ...LOSS]]],
  [
    "0.6.0",
    [
      ["5746d8c1", ...LOSS],
      ["e9abdc8e", "Can run now", "New delay: 0"],
      ["ca6c3367", "Warning", "which is no proof"],
    ],
  ],
]

for (const [release, matches] of STORED)
  it.live(`the links in the messages of ${release} open the matches that it stored`, () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      writeFileSync(path, gunzipSync(readFileSync(recorded(release, "sqlite.db.gz"))))
      // Without the plugins of its sinks and the variables of its nodes, the server asks nobody.
      const app = yield* startConsole({ path, pluginDirectories: [], plugins: [evmRpc, bitcoinRpc] }).pipe(
        Effect.provide(ConfigProvider.layer(ConfigProvider.fromUnknown({}))),
      )
      const all = yield* wait(() => app.api("{ matches(first: 1000) { nodes { id monitor message { title } } } }"))
      for (const [start, ...texts] of matches) {
        const { id, monitor, message } = all.matches.nodes.find((match: { id: string }) =>
          match.id.startsWith(`${start}`),
        )
        const page = yield* open(app, `/matches/${id}`)
        yield* wait(() => page.getByRole("heading", { level: 1, name: message.title }).waitFor())
        yield* shows(page, ...texts)
        yield* wait(async () => {
          await settled(page)
          assert.strictEqual(await page.locator(".story").count(), texts.length > 0 ? 1 : 0)
          await assertFitsPhone(page)
          await page.goto(`${app.consoleUrl}#/new-silence?monitor=${monitor}`)
          await page.getByText(`from the monitor ${monitor}`).waitFor()
          await page.close()
        })
      }
      assert.deepEqual(app.takeTroubles(), [])
    }),
  )
