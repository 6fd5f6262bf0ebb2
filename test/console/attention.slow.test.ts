import { Effect } from "effect"
import type { Page, WebSocketRoute } from "playwright-core"
import { assert, beforeAll, describe, expect, it } from "vitest"
import { THIEF } from "../support/constants.ts"
import { transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { HOSTILE_NAME, startTreasury, type Treasury } from "./support/treasury.ts"
import { assertAccessible, assertFitsPhone, press, useConsole } from "./support.ts"

const PATIENT = { timeout: 90_000, interval: 1_000 }

const well = (page: Page) => page.getByText("All is well")

const rowsOf = (page: Page) => page.getByRole("region", { name: "Needs attention" }).getByRole("listitem")

/** Waits for a text, beside which all must not be well. */
const warns = async (page: Page, text: string) => {
  await page.getByRole("main").getByText(text, { exact: true }).and(page.locator(":not(.match-row *)")).waitFor()
  assert.strictEqual(await well(page).count(), 0)
}

const acknowledge = async (page: Page, button: string) => {
  await press(page, "button", button)
  await press(page.getByRole("dialog"), "button", "Acknowledge")
  await page.getByRole("dialog").waitFor({ state: "detached" })
}

const monitor = (id: string, predicate: string) => ({
  id,
  network: "main",
  selector: { name: "Transfer" },
  predicate,
  sinks: [],
})
const sent = (value: number, time = Date.now()) => ({ ...transfer(value), time })

describe("what the console says needs attention", () => {
  const feed = new ScriptedFeed()
  const app = useConsole({
    tokens: true,
    plugins: [scriptedSource(feed, "scripted")],
    resources: { networks: [{ id: "main", module: "scripted", config: {} }] },
  })
  const put = (kind: string, input: object) =>
    app.api(`mutation ($input: ${kind}Input!) { put${kind}(input: $input) { id } }`, { input })
  const level = { ...monitor("level", "args.value > 5"), gate: { type: "EDGE" } }

  it("is not well without a monitor, an answer or a connection, nor with a silence or a fault", async () => {
    await put("Monitor", { ...level, enabled: false })
    const page = await app.open("/")
    let [socket, isCut] = [null as WebSocketRoute | null, false]
    await page.routeWebSocket(/graphql/, (route) => void (isCut ? route.close() : (socket = route).connectToServer()))
    await page.reload()
    await warns(page, "Every monitor is disabled.")
    await put("Monitor", level)
    await well(page).waitFor()

    isCut = true
    await socket!.close()
    await warns(page, "Not known")
    isCut = false
    await well(page).waitFor()

    await page.route("**/graphql", (route) =>
      route.request().postData()!.includes("Incidents") ? route.abort() : route.continue(),
    )
    await page.getByRole("navigation").getByText("State unknown").waitFor()
    await warns(page, "This is out of date")
    await page.unrouteAll({ behavior: "wait" })

    await put("Silence", { id: "all", match: {}, until: new Date(Date.now() + 3_600_000).toISOString() })
    await warns(page, "Silenced")
    await app.api(`mutation { pauseNetwork(id: "main") { id } deleteSilence(id: "all") }`)
    await warns(page, "Network main")
    await press(page, "link", "Lists")
    await page.setViewportSize({ width: 390, height: 800 })
    await page.getByRole("navigation").getByText("1 fault").waitFor()
    await app.api(`mutation { resumeNetwork(id: "main") { id } }`)
  })

  it("says how long a monitor has fired, and when its match resolved", async () => {
    const since = Math.floor(Date.now() / 1000) * 1000 - 7 * 60_000
    feed.append([sent(9, since)])
    const page = await app.open("/monitors")
    await page
      .getByRole("table")
      .getByText(/^Firing for [78] min$/)
      .waitFor()
    await press(page, "link", "level")
    await press(page.getByRole("region", { name: "1 open alert" }), "link", "level")
    await page.getByText("This alert is still open").waitFor()
    feed.append([sent(0, since + 5 * 60_000)])
    await page.getByText("Resolved after 5 min").waitFor()
    await acknowledge(page, "Acknowledge")
    await page.getByText("Acknowledged by admin").waitFor()
    await assertAccessible(page)

    feed.fork(1, "b", [], [])
    await page.getByText("This alert is still open").waitFor()
    feed.append([sent(0, since + 6 * 60_000)])
    await page.getByText("Resolved after 6 min").waitFor()
  })

  it("keeps a takeover in sight beside a noisy monitor, until both are acknowledged", async () => {
    await put("Monitor", { ...monitor("takeover", "args.value == 1"), severity: "CRITICAL" })
    await put("Monitor", { ...monitor("noisy", "args.value == 2"), severity: "CRITICAL" })
    const page = await app.open("/")
    await well(page).waitFor()
    feed.append([sent(1), ...Array.from({ length: 300 }, () => sent(2))])
    await page.getByRole("navigation").getByText("101+ unacknowledged").waitFor()
    // A block's matches are stored in steps, and the page acknowledges only those that it has read.
    await page.getByRole("figure").getByText("301 critical").waitFor()
    await page.reload()
    await warns(page, "takeover")
    assert.strictEqual(await rowsOf(page).count(), 2)
    await acknowledge(page, "Acknowledge all 100+ noisy")
    await page.getByRole("navigation").getByText("1 unacknowledged", { exact: true }).waitFor()
    await warns(page, "takeover")
    assert.strictEqual(await rowsOf(page).count(), 1)
    await page.getByRole("figure").getByText("2 warning").waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)
    await acknowledge(page, "Acknowledge takeover")
    await well(page).waitFor()
  })

  it("lists a theft once although an earlier one is unacknowledged, and is well before a planned silence", async () => {
    const [from, until] = [1, 2].map((hours) => new Date(Date.now() + hours * 3_600_000).toISOString())
    await put("Silence", { id: "planned", match: {}, from, until })
    await put("Monitor", { ...monitor("theft", "args.value == 3"), severity: "CRITICAL", gate: { type: "EDGE" } })
    await put("Sink", { id: "a-sink-with-a-rather-long-name", module: "log", config: {} })
    const page = await app.open("/")
    await page.setViewportSize({ width: 1200, height: 800 })
    await well(page).waitFor()
    await page.getByText("Planned", { exact: true }).waitFor()
    const overflow = (table: any) => table.offsetWidth - table.parentElement.clientWidth
    assert.isAtMost(await page.getByRole("table", { name: "Sinks" }).evaluate(overflow), 0)
    feed.append([sent(3), sent(0), sent(3)])
    await rowsOf(page).getByRole("link", { name: "See all 2" }).waitFor()
    assert.strictEqual(await page.getByRole("link", { name: "theft", exact: true }).count(), 1)
    await acknowledge(page, "Acknowledge all 2 theft")
    await app.api(`mutation { deleteSilence(id: "planned") deleteMonitor(id: "theft") }`)
  })

  it("counts the unacknowledged match of an open alert, and says how that alert has ended", async () => {
    const alarm = { severity: "CRITICAL", gate: { type: "EDGE" } }
    await put("Monitor", { ...monitor("pause", "args.value == 4"), ...alarm })
    await put("Monitor", { ...monitor("loss", "args.value >= 4"), ...alarm })
    const page = await app.open("/")
    await well(page).waitFor()
    const rowOf = (title: string) => rowsOf(page).filter({ has: page.getByRole("link", { name: title, exact: true }) })
    feed.append([sent(4)])
    await page.getByRole("navigation").getByText("2 unacknowledged").waitFor()
    assert.notMatch(await rowOf("pause").innerText(), /Ended|Resolved/)
    feed.append([sent(5)])
    await rowOf("pause").getByText("Resolved", { exact: true }).waitFor()
    await put("Monitor", { ...monitor("loss", "args.value >= 4"), ...alarm, enabled: false })
    await rowOf("loss").getByText("Ended without a sign of recovery").waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)
    for (const title of ["pause", "loss"]) await acknowledge(page, `Acknowledge ${title}`)
    await app.api(`mutation { pause: deleteMonitor(id: "pause") loss: deleteMonitor(id: "loss") }`)
  })

  it("lists an alert once with its last update, also after an acknowledgement and a reorg", async () => {
    const gate = { type: "EDGE", repeatWhen: "true" }
    await put("Monitor", { ...monitor("drain", "args.value == 4"), severity: "CRITICAL", gate })
    const page = await app.open("/")
    await well(page).waitFor()
    feed.append([sent(4)], [sent(4)])
    await rowsOf(page)
      .getByText(/^New since the alert/)
      .waitFor()
    assert.strictEqual(await rowsOf(page).count(), 1)
    await acknowledge(page, "Acknowledge all 2 drain")
    await rowsOf(page).getByText("acknowledged by admin").waitFor()
    assert.match(await rowsOf(page).innerText(), /New since the alert/)
    feed.fork(feed.blocks.length - 1, "c", [], [])
    await rowsOf(page)
      .getByText(/^New since the alert/)
      .waitFor({ state: "detached" })
    assert.match(await rowsOf(page).innerText(), /drain Firing for/)
    await app.api(`mutation { deleteMonitor(id: "drain") }`)
  })

  it("lists a critical alert before the many of another monitor", async () => {
    const page = await app.open("/")
    await well(page).waitFor()
    const gate = { type: "EDGE", by: "args.value" }
    await put("Monitor", { ...monitor("keys", "args.value > 5"), severity: "INFO", gate })
    await put("Monitor", { ...monitor("worst", "args.value == 259"), severity: "CRITICAL", gate })
    feed.append(Array.from({ length: 250 }, (_, i) => sent(10 + i)))
    await page.getByRole("navigation").getByText("252 alerts").waitFor()
    await page.getByRole("navigation").getByText("2 faults").waitFor()
    await press(page, "button", "Show 1 more")
    await rowsOf(page).getByText("247 more of this monitor").waitFor()
    assert.match(await rowsOf(page).first().innerText(), /worst[^]*unacknowledged/)
    await assertAccessible(page)
  })
})

describe("the overview of a treasury that is robbed while calls wait", () => {
  let treasury: Treasury
  let proposal: Awaited<ReturnType<Treasury["proposeTakeover"]>>
  const app = useConsole(Effect.map(startTreasury, (started) => (treasury = started).options))
  const shownName = HOSTILE_NAME.replace("\u202E", "")
  /** Waits until the first rows match, while the chain goes on. */
  const lists = (page: Page, ...rows: ReadonlyArray<RegExp>) =>
    expect
      .poll(
        () =>
          treasury
            .mine()
            .then(() => rowsOf(page).allInnerTexts())
            .then((texts) => texts.slice(0, rows.length)),
        PATIENT,
      )
      .toEqual(rows.map((row) => expect.stringMatching(row)))

  beforeAll(() => treasury.ready(app))

  it("says on a phone's first screen how much went where, before a waiting call and the faults of a sink", async () => {
    const page = await app.open("/")
    await page.setViewportSize({ width: 390, height: 844 })
    proposal = await treasury.proposeTakeover()
    await expect
      .poll(
        () =>
          treasury.mine().then(() =>
            rowsOf(page)
              .getByText(/^It has.*dead letter/)
              .count(),
          ),
        PATIENT,
      )
      .toBe(1)
    await app.api(`mutation { pauseSink(id: "ledger") { id } }`)
    await treasury.pay(600_000)
    const loss = new RegExp(`^Critical[^]*unacknowledged\\s+−600,000 USD\\s+60 % of the balance\\s+to\\s+${THIEF}`)
    await lists(page, loss, /Sink ledger\s+[23] faults/, /^Warning[^]*Waits for the vote/)
    const box = await rowsOf(page).first().boundingBox()
    assert.isBelow(box!.y + box!.height, 844)
    await assertAccessible(page)
    await assertFitsPhone(page)

    const sink = rowsOf(page).filter({ hasText: "Sink ledger" })
    await sink.getByText("It is paused").click()
    await sink.getByText(/resume/i).waitFor()
  })

  it("follows a loss that grows and a proposal that is queued, each in its one row", async () => {
    const page = await app.open("/")
    await treasury.pay(330_000)
    await lists(
      page,
      /−930,000 USD\s+93 % of the balance[^]*of that, 330,000 USD went to/,
      /Sink ledger/,
      /Waits for the vote/,
    )
    await treasury.endVote()
    await lists(page, /−930,000 USD/, /^Critical[^]*Can be scheduled now/, /Sink ledger/)
    await proposal.queue()
    await lists(page, /−930,000 USD/, /^Critical[^]*Can run in 2 d \d+ h/, /Sink ledger/)
    await assertAccessible(page)
    await assertFitsPhone(page)
    await page.evaluate("{ const now = Date.now; Date.now = () => now() + 4 * 86_400_000 }")
    await rowsOf(page).getByText("Can run now").waitFor()
  })

  it("gives an address one name on every page, and shows it as text", async () => {
    const page = await app.open("/")
    const match = { addresses: [treasury.address.toLowerCase()] }
    const input = { id: "quiet", match, until: "2099-01-01T00:00:00Z" }
    await app.api("mutation ($input: SilenceInput!) { putSilence(input: $input) { id } }", { input })
    await rowsOf(page)
      .first()
      .getByRole("link", { name: `USD is leaving ${shownName}` })
      .waitFor()
    await page.getByRole("region", { name: "Watched" }).getByRole("link", { name: shownName }).waitFor()
    await page
      .getByRole("region", { name: "Largest holdings" })
      .getByRole("link", { name: shownName })
      .first()
      .waitFor()
    for (const view of ["/", "/contracts", "/silences", "/matches"]) {
      const other = await app.open(view)
      await other.getByRole("main").getByText(shownName).first().waitFor()
      assert.strictEqual(await other.locator("main b").count(), 0)
    }
  })
})
