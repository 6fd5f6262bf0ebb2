import { Effect, Latch } from "effect"
import type { Locator, Page } from "playwright-core"
import { assert, beforeAll, describe, it } from "vitest"
import { Permanent, Transient } from "../../core/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../server/devnet/simulated/transfer.ts"
import { refuser } from "../support/host-sinks.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { acceptingPlugin, FAR_FUTURE } from "../support/routing.ts"
import { waitFor, waitUntilAsync } from "../support/wait.ts"
import { assertAccessible, assertFitsPhone, choose, fill, press, tabTo, useConsole } from "./support.ts"

const [DEPOSITS, MINTS, BURNS, UNUSED] = [1, 2, 3, 4]
const HUGE = 2n ** 255n + 1n
const MARKUP = "<img src=x onerror=alert(1)>"

const PUT = "mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }"

const start = Math.floor(Date.now() / 1000) - 86_400
const chain = new SimulatedChain({ timestampOf: (block) => start + block * 600 })
  .mine(40, (block) => [1, 2, 3].map((i) => transfer(DEPOSITS, 8, 9, i === 3 && block % 7 === 0 ? HUGE : i)))
  .mine(12, [transfer(MINTS, 0, 9, 5)])

const [ledger, down, archive] = [refuser("ledger"), refuser("down"), refuser("archive")]
ledger.answer(() => new Permanent({ reason: `HTTP 401 from https://ledger.example: ${MARKUP}` }))
down.answer(() => new Transient({ reason: "HTTP 503 from https://down.example" }))

const selectorOf = (...tokens: ReadonlyArray<number>) => ({
  kind: "event",
  address: tokens.map(addressOf),
  event: TRANSFER,
})

const monitorOf = (id: string, token: number, more: object) => ({
  id,
  network: "mainnet",
  selector: selectorOf(token),
  ...more,
})

const app = useConsole(
  Effect.map(simulatedNode(chain), ({ url }) => ({
    tokens: true,
    plugins: [acceptingPlugin("chat", true)],
    resources: {
      networks: [
        {
          id: "mainnet",
          module: "evm-rpc",
          config: { url, chain_id: 1, poll_interval_ms: 100, confirmations: 0, start: 1 },
        },
      ],
      sinks: [ledger.sink, down.sink, archive.sink, { id: "on-call", module: "chat", config: {} }],
      routes: [{ id: "critical", match: { severity: "critical" }, sinks: ["on-call"] }],
      silences: [{ id: "maintenance", match: { monitors: ["whales"] }, until: FAR_FUTURE }],
      monitors: [
        monitorOf("deposits", DEPOSITS, { sinks: ["ledger"], severity: "info" }),
        monitorOf("mints", MINTS, { sinks: ["down"] }),
        monitorOf("burns", BURNS, { sinks: ["archive"] }),
        monitorOf("a-mistake", UNUSED, {}),
        monitorOf("whales", DEPOSITS, {
          title: "Large transfers",
          severity: "critical",
          labels: { team: "security" },
          predicate: "args.value > 1000",
          gate: { type: "max_once", windowMs: 60_000, by: "args.from" },
          sinks: [],
        }),
        ...Array.from({ length: 50 }, (_, i) => monitorOf(`wallet-${i + 10}`, UNUSED, { sinks: [], enabled: false })),
      ],
    },
  })),
)

const caughtUp = () => app.run(waitForCheckpoint(app.runtime, "mainnet", chain.head.number))

const until = (query: string, count: number) =>
  app.run(
    waitFor(
      `${query} counts ${count}`,
      Effect.promise(() => app.api(`{ found: ${query} { totalCount } }`)),
      ({ found }) => found.totalCount === count,
    ),
  )

const sees = (within: Page | Locator, text: string | RegExp) => within.getByText(text).first().waitFor()

const hasFocus = async (page: Page) => assert.notEqual(await page.evaluate("document.activeElement.tagName"), "BODY")

const buttonsOf = (page: Page) => page.getByRole("main").getByRole("button").allInnerTexts()

beforeAll(async () => void (await caughtUp()))

describe("a token", () => {
  it("with the scope read sees no control, and one with operate none of an admin", async () => {
    const page = await app.open("/dead-letters", "read")
    await sees(page, "132 dead letters with 2 causes")
    assert.deepEqual(await buttonsOf(page), [])
    await press(page, "link", /HTTP 401/)
    await sees(page, "Oldest first")
    assert.deepEqual([...new Set(await buttonsOf(page))], ["Previous", "Next", "Payload"])
    await page.goto(`${app.consoleUrl}#/monitors/whales?block=7`)
    await sees(page, "Who gets its matches")
    assert.deepEqual(await buttonsOf(page), ["Copy YAML", "Pause the list"])
    assert.equal(await page.getByRole("link", { name: /^(Edit|Silence|Changes)$/ }).count(), 0)

    const other = await app.open("/dead-letters", "operate")
    await sees(other, "132 dead letters")
    assert.deepEqual([...new Set(await buttonsOf(other))], ["Replay all", "Replay"])
  })
})

describe("the dead letters", () => {
  it("show their reason and payload as text, and are replayed one by one", async () => {
    const page = await app.open("/dead-letters")
    await sees(page, "132 dead letters with 2 causes")
    await assertAccessible(page)
    await assertFitsPhone(page)
    await choose(page, "Monitor", "deposits")
    await sees(page, "120 dead letters with 1 cause")
    assert.include(page.url(), "monitor=deposits")
    await press(page, "link", /HTTP 401/)
    const row = page.getByRole("row").nth(1)
    await press(row, "button", /^Payload/)
    await sees(page.getByRole("dialog"), MARKUP)
    await sees(page.getByRole("dialog"), '"value": "1"')
    await page.keyboard.press("Escape")
    await press(row, "button", /^Replay/)
    await sees(page, "Replay has finished: 0 delivered, 1 failed, 0 skipped")
    await assertAccessible(page)
    await assertFitsPhone(page)
  })

  it("are all replayed in several steps, which can be stopped, past a sink that is down", async () => {
    const page = await app.open("/dead-letters")
    const latch = Latch.makeUnsafe(false)
    ledger.answer(() => latch.await)
    await press(page, "button", "Replay all")
    await page.getByRole("progressbar", { name: "Replay" }).waitFor()
    await press(page, "button", "Stop")
    latch.openUnsafe()
    await sees(page, "Replay was stopped: 10 delivered, 0 failed, 122 left")
    assert.lengthOf(ledger.told, 10)

    await press(page, "button", "Replay all")
    await sees(page, "Replay has finished: 110 delivered, 4 failed, 8 skipped")
    assert.equal(new Set(ledger.told.map(({ id }) => id)).size, 120)
    assert.lengthOf(ledger.told, 120)
    await sees(page, "12 dead letters with 1 cause")
    await hasFocus(page)
  })

  it("are discarded only as far as the question has counted them", async () => {
    const page = await app.open("/dead-letters")
    await press(page, "button", "Discard all")
    const dialog = page.getByRole("alertdialog", { name: "Discard 12 dead letters?" })
    await dialog.waitFor()
    // Meanwhile, someone else discards some, and others arrive.
    await app.api(`mutation { discardDeadLetters(sink: "down", first: 2) }`)
    chain.mine(3, [transfer(BURNS, 9, 0, 7)])
    await until("deadLetters", 13)
    await press(dialog, "button", "Discard")
    await sees(page, "Discard has finished: 10 discarded, 2 skipped")
    await until(`deadLetters(sink: "archive")`, 3)
    await hasFocus(page)
  })

  it("include retractions, which are resent", async () => {
    chain.reorg(1, { length: 2 })
    await until("deadLetters(kind: RETRACTED)", 1)
    const page = await app.open("/dead-letters?sink=archive")
    await press(page, "link", "permanent: no")
    await sees(page, "Its match is retracted, so it must not be sent.")
    archive.accept()
    await press(page, "button", "Resend retractions")
    await sees(page, "Resending has finished: 1 queued, 0 skipped")
    await waitUntilAsync("the retraction arrives", () => archive.words().includes("-7"))
  })
})

describe("the monitors", () => {
  it("are paged, searched and filtered, and one says where its events stop", async () => {
    const page = await app.open("/monitors")
    await sees(page, "55 monitors")
    await press(page, "button", "Next")
    // The chain stands still, which the row also says if the earlier tests were slow.
    const row = /Large transfers whales \d+ unacknowledged (Network [a-z ]+ )?Silenced Critical/
    await page.getByRole("row", { name: row }).waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)
    await fill(page, "Search", addressOf(UNUSED))
    await sees(page, "51 monitors")
    await sees(page, "Page 1")
    await press(page, "checkbox", "With problems")
    await sees(page, /^1 monitor$/)
    await press(page, "link", "a-mistake")
    await sees(page, "It has seen no event since the totals started.")
    await sees(page, "It reaches no sink")
  })

  it("say why a transaction did not fire", async () => {
    const { matches } = await app.api(`{ matches(monitor: "whales", first: 1) { edges { node { event } } } }`)
    const { hash } = matches.edges[0].node.event.transaction
    const page = await app.open("/monitors/whales")
    await page.getByRole("row", { name: /on-call.*Route critical Silenced maintenance/ }).waitFor()
    await sees(page, /The silence maintenance ends .* kept from on-call/)
    await fill(page, "Transaction or block", "https://explorer.example/address/")
    await page.keyboard.press("Enter")
    await sees(page, "Paste a transaction's hash or link")
    await fill(page, "Transaction or block", ` https://explorer.example/tx/${hash}#eventlog `)
    await page.keyboard.press("Enter")
    const verdicts = page.getByRole("list", { name: "Verdicts" })
    await sees(verdicts, /^Matched$/)
    await sees(verdicts, /^Silenced$/)
    assert.include(await verdicts.textContent(), String(HUGE))
    assert.include(page.url(), `transaction=${hash}`)
    await assertAccessible(page)
    await assertFitsPhone(page)
    await fill(page, "Transaction or block", "#8")
    await page.keyboard.press("Enter")
    await page.reload()
    await sees(page, "3 events, 0 matches")
    await sees(verdicts, "`args.value > 1000` is false")
  })

  it("show their last sample and their backfill", async () => {
    const selector = { kind: "state", every: 1, reads: { vault: { balance: addressOf(7) } } }
    await app.api(PUT, {
      input: { id: "vault", network: "mainnet", selector, sinks: ["archive"] },
    })
    chain.mine(3)
    await caughtUp()
    const page = await app.open("/monitors/vault")
    await press(page, "button", "Start a backfill")
    const dialog = page.getByRole("dialog")
    for (const [from, refusal] of [
      ["soon", "Enter a block number"],
      ["1,000", "give an earlier one"],
    ] as const) {
      await fill(dialog, "First block", from)
      await page.keyboard.press("Enter")
      await sees(dialog, refusal)
    }
    await assertAccessible(page)
    await fill(dialog, "First block", "50")
    await press(dialog, "checkbox", "archive")
    await press(dialog, "button", "Start")
    await sees(page.getByRole("region", { name: "Backfill" }), "Done")
    await hasFocus(page)
    await page.getByText("Last sample", { exact: true }).click()
    await sees(page.locator("details[open]"), "vault")
    const { matches } = await app.api(`{ matches(monitor: "vault") { edges { node { event deliveries { sink } } } } }`)
    const first = matches.edges.find(({ node }: any) => node.event.block.number === 50)
    assert.deepEqual(first.node.deliveries, [{ sink: "archive" }])
  })

  it("are not enabled by a confirmation that was asked for disabling", async () => {
    const stored = async () => (await app.api(`{ monitor(id: "whales") { input } }`)).monitor.input
    const put = (input: object) =>
      app.api(`mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }`, { input })
    const before = await stored()
    const page = await app.open("/monitors/whales")
    await press(page, "button", "Disable")
    await put({ ...before, enabled: false })
    await page.getByText("This monitor is disabled").waitFor()
    await press(page.getByRole("alertdialog"), "button", "Disable")
    await page.getByRole("alertdialog").getByRole("alert").waitFor()
    assert.isFalse((await stored()).enabled)
    await put(before)
  })

  it("are disabled without any other change, and deleted", async () => {
    const stored = async () => (await app.api(`{ monitor(id: "whales") { input } }`)).monitor?.input
    const before = await stored()
    const page = await app.open("/monitors/whales")
    await press(page, "button", "Disable")
    await press(page.getByRole("alertdialog"), "button", "Disable")
    await sees(page, "This monitor is disabled")
    assert.deepEqual(await stored(), { ...before, enabled: false })
    await press(page, "button", "Delete")
    await press(page.getByRole("alertdialog"), "button", "Delete")
    await sees(page, "55 monitors")
    await hasFocus(page)
  })
})

describe("the audit log", () => {
  it("shows a change as a difference and a refusal with its error, and has older pages", async () => {
    const more = { selector: selectorOf(BURNS, 5), title: MARKUP, severity: "INFO", sinks: ["archive"] }
    await app.api(PUT, { input: monitorOf("burns", BURNS, more) })
    await app.api(PUT, { input: monitorOf("burns", BURNS, { ifRevision: "old" }) }).catch(() => {})
    const page = await app.open("/audit-log")
    await sees(page, "Newest first")
    await press(page, "button", "Older")
    await sees(page, "Page 2")
    await fill(page, "Resource", "burns")
    const entries = page.getByRole("list", { name: "Entries" }).getByRole("listitem")
    await sees(entries.first(), "Refused")
    for (const [i, text] of ["CONFLICT", MARKUP].entries()) {
      await tabTo(entries.nth(i).locator("summary"))
      await page.keyboard.press("Enter")
      await sees(entries.nth(i), text)
    }
    const address = entries.nth(1).locator("dl > div", { hasText: "selector.address items added" })
    assert.deepEqual(await address.getByRole("definition").allTextContents(), [`+${addressOf(5)}`])
    await assertAccessible(page)
    await assertFitsPhone(page)
    await fill(page, "Actor", "nobody")
    await sees(page, "No entries")
    assert.notInclude(page.url(), "resource=")
  })
})

describe("a monitor whose node is down", () => {
  const check = async (url: string) => {
    await app.api("mutation ($input: NetworkInput!) { putNetwork(input: $input) { id } }", {
      input: { id: "dark", module: "evm-rpc", config: { url, chain_id: 1 } },
    })
    await app.api(PUT, { input: monitorOf("blind", UNUSED, { network: "dark", sinks: ["archive"] }) })
    const page = await app.open("/monitors?network=dark")
    await page.getByRole("row", { name: /blind.*Network retrying/ }).waitFor()
    await press(page, "link", "blind")
    await sees(page, "Its network is retrying")
  }

  it("does not look active", () =>
    startReceiver().pipe(
      Effect.flatMap((node) => (node.always(respond(503)), Effect.promise(() => check(node.origin)))),
      Effect.scoped,
      Effect.runPromise,
    ))
})
