/* The console finds what its rows show, keeps the reader's place, and claims only what has taken effect. */
import { Effect } from "effect"
import type { Page } from "playwright-core"
import { assert, beforeAll, expect, it } from "vitest"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { HOLDERS, logOf } from "../../server/devnet/simulated/token-logs.ts"
import { TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { TOKEN_ADDRESS } from "../../server/devnet/token.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { fill, press, reach, tokenOf, useConsole } from "./support.ts"

const [PAYER, ALICE, RESERVE] = [HOLDERS[0]!, HOLDERS[1]!, HOLDERS[2]!]
const SEARCH = "Search by transaction, address or explorer link"
const PATIENT = { timeout: 60_000 }

/** The name of a mutation, or the start of an error about a variable. */
const API_WORDS = /\b(?:put|resume|pause|offer|change)[A-Z]|Variable "/

const pay = (to: typeof PAYER, value: bigint) => logOf({ kind: "transfer", from: PAYER, to, value })
const chain = new SimulatedChain({}).mine(1, Array(60).fill(pay(RESERVE, 1n))).mine(1, [pay(ALICE, 2n)])

const app = useConsole(
  Effect.gen(function* () {
    const [node, refusing, flaky] = [yield* simulatedNode(chain), yield* startReceiver(), yield* startReceiver()]
    refusing.always(({ body }) => respond(body.includes('"retracted"') ? 200 : 400))
    flaky.always(({ body }) => respond(body.includes('"retracted"') ? 503 : 200))
    const config = { chain_id: 1, urls: [node.url], confirmations: 0, start: 1, poll_interval_ms: 200 }
    const selector = { kind: "event", address: [TOKEN_ADDRESS], event: TRANSFER }
    const monitor = (id: string, value: number, more: object) => ({
      id,
      network: "chain",
      selector,
      predicate: `args.value == ${value}`,
      sinks: [],
      ...more,
    })
    const webhook = (id: string, url: string) => ({
      id,
      module: "webhook",
      config: { url },
      retry: { maxAttempts: 2, initialBackoffMs: 10 },
    })
    const names = { [ALICE]: "Alice", [RESERVE]: "Devnet Reserve" }
    const resources = {
      networks: [{ id: "chain", module: "evm-rpc", config, names }],
      sinks: [webhook("paused", refusing.origin), webhook("refusing", refusing.origin), webhook("flaky", flaky.origin)],
      monitors: [
        monitor("dust", 1, { title: "Small payments" }),
        monitor("deposits", 2, { sinks: ["paused"] }),
        monitor("orphaned", 3, { sinks: ["refusing"] }),
        monitor("credited", 4, { sinks: ["flaky"] }),
        ...Array.from({ length: 26 }, (_, i) => monitor(`quiet-${i + 10}`, 100 + i, {})),
      ],
    }
    return { tokens: true, resources }
  }),
)

beforeAll(() => Effect.runPromise(waitForCheckpoint(app.runtime, "chain", 2)))

const sees = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor()
const rows = (page: Page) => page.getByRole("list", { name: "Matches, newest first" }).getByRole("listitem")
const isInvalid = (page: Page, label: string) =>
  page.getByLabel(label, { exact: true }).and(page.locator('[aria-invalid="true"]')).waitFor()

const groupsOf = async (sink: string): Promise<ReadonlyArray<any>> =>
  (await app.api(`{ deadLetterGroups(sink: "${sink}") { count canonical retractions oldestAt } }`)).deadLetterGroups

const total = async (sink: string, field: string) =>
  (await groupsOf(sink)).reduce((sum, group) => sum + group[field], 0)

it("offers each of 30 monitors as a filter, and takes a title", async () => {
  const page = await app.open("/matches?range=custom", "read")
  const picker = await reach(page, "combobox", "Monitor")
  await page.keyboard.press("ArrowDown")
  await page.getByRole("option", { name: "quiet-35" }).waitFor()
  await picker.fill("small payments")
  await page.keyboard.press("Tab")
  await page.waitForURL(/monitor=dust/)
})

it("searches for the names that its rows show", async () => {
  const page = await app.open("/matches", "read")
  await fill(page, SEARCH, "alice")
  await sees(page, /^1 match$/)
  await fill(page, SEARCH, "Devnet Reserve")
  await sees(page, "Newest 50 matches")

  await fill(page, SEARCH, "Reserve")
  await page.getByRole("link", { name: "Devnet Reserve", exact: true }).waitFor()
  await fill(page, SEARCH, "Small payments")
  await page.getByRole("link", { name: "Small payments", exact: true }).click()
  await page.waitForURL(/monitor=dust/)
})

it("returns to row 41, and to the search", async () => {
  const page = await app.open(`/matches?search=${PAYER}`, "read")
  const link = rows(page).nth(40).getByRole("link")
  await link.click()
  await sees(page, "What happened at each sink")
  await page.goBack()
  await link.and(page.locator(":focus")).waitFor()
  const { y } = (await link.boundingBox())!
  expect(y).toSatisfy((top: number) => top >= 0 && top < page.viewportSize()!.height)

  await link.click()
  await sees(page, "What happened at each sink")
  await page.getByRole("main").getByRole("link", { name: "Matches", exact: true }).click()
  assert.strictEqual(await page.getByLabel(SEARCH).inputValue(), PAYER)
})

it("keeps the focus on Older, and in view", async () => {
  await app.api(`mutation { acknowledge(search: "${ALICE}") }`)
  const page = await app.open(`/matches?search=${PAYER}`, "read")
  await page.setViewportSize({ width: 1000, height: 500 })
  await press(page, "button", "Older")
  await sees(page, "on page 2")
  const { y } = (await page.locator("button:focus", { hasText: "Older" }).boundingBox())!
  expect(y).toSatisfy((top: number) => top >= 0 && top < 500)
})

it("refuses to silence a monitor that does not exist", async () => {
  const page = await app.open("/new-silence?monitor=depositz")
  await press(page, "button", "Silence")
  await sees(page, 'There is no monitor "depositz"')
  await isInvalid(page, "Monitors")
  assert.deepEqual(await app.api("{ silences { id } }"), { silences: [] })
})

it("silences two addresses on one line as two", async () => {
  const page = await app.open("/new-silence")
  await fill(page, "Addresses", `${TOKEN_ADDRESS}, ${ALICE}`)
  await press(page, "button", "Silence")
  await page.waitForURL(/silences$/)
  assert.lengthOf((await app.api("{ silences { match { addresses } } }")).silences[0].match.addresses, 2)
})

it("refuses a new list in which one address lacks a digit", async () => {
  const page = await app.open("/new-list")
  await fill(page, "Name", "customers")
  await fill(page, "Values", [ALICE, ALICE.slice(0, -1), RESERVE].join("\n"))
  await press(page, "button", "Create list")
  await sees(page, /line 2: .* has 39 digits/)
  assert.deepEqual(await app.api("{ lists { id } }"), { lists: [] })
})

it("asks at the field for the block of a rewind", async () => {
  const page = await app.open("/networks/chain")
  await press(page, "button", "Preview a rewind")
  await page.getByRole("dialog").getByRole("button", { name: "Preview" }).click()
  await isInvalid(page, "Last block to keep")
  assert.notMatch(await page.getByRole("dialog").innerText(), API_WORDS)
})

it("says in its own words that a sink is paused", async () => {
  await expect.poll(() => total("paused", "count"), PATIENT).toBe(1)
  await app.api(`mutation { pauseSink(id: "paused") { id } }`)
  const page = await app.open("/dead-letters?sink=paused")
  await press(page, "button", "Replay all")
  await sees(page, /is paused/)
  assert.notMatch(await page.getByRole("main").innerText(), API_WORDS)
})

it("says in its own words that a list does not exist", async () => {
  const page = await app.open("/monitors/deposits/edit")
  await fill(page, "Predicate", "args.to in list('customers')")
  await sees(page, 'there is no list "customers"')
  assert.notMatch(await page.getByRole("main").innerText(), API_WORDS)
})

it("says that a reorg has removed the matches of dead letters, and offers to discard them", async () => {
  chain.mine(1, [pay(ALICE, 3n)])
  await expect.poll(() => total("refusing", "canonical"), PATIENT).toBe(1)
  chain.reorg(1, { length: 2 })
  await expect.poll(() => total("refusing", "canonical"), PATIENT).toBe(0)
  const page = await app.open("/dead-letters?sink=refusing")
  const row = page.getByRole("row").filter({ hasText: "A reorg or a rewind has retracted these matches" })
  await row.getByRole("button", { name: /^Discard/ }).waitFor()
  assert.notInclude(await row.innerText(), "then replay")
})

it("discards dead retractions that are being resent, and keeps their age through later reorgs", async () => {
  chain.mine(1, Array(28).fill(pay(ALICE, 4n)))
  const delivered = `{ matches(monitor: "credited") { nodes { deliveries { state } } } }`
  await expect.poll(async () => JSON.stringify(await app.api(delivered)).split("DELIVERED"), PATIENT).toHaveLength(29)
  chain.reorg(1, { length: 2 })
  await expect.poll(() => total("flaky", "retractions"), PATIENT).toBe(28)
  const oldest = async () => (await groupsOf("flaky")).map(({ oldestAt }) => oldestAt).toSorted()[0]
  const diedAt = await oldest()
  const page = await app.open("/dead-letters?sink=flaky")
  await press(page, "button", "Discard all")

  chain.reorg(2, { length: 3 })
  await Effect.runPromise(waitForCheckpoint(app.runtime, "chain", chain.head.number))
  assert.strictEqual(await oldest(), diedAt)
  await press(page.getByRole("alertdialog"), "button", "Discard")
  await sees(page, "28 discarded")
})

it("tells the holder of a subscribe token why it cannot sign in", async () => {
  const page = await app.open("/", null)
  await fill(page, "API token", tokenOf("subscribe"))
  await press(page, "button", "Sign in")
  await sees(page, "This token has the scope subscribe")
})
