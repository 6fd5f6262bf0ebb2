import { readFile } from "node:fs/promises"
import { Effect } from "effect"
import type { Page } from "playwright-core"
import { assert, beforeAll, describe, expect, it, vi } from "vitest"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { HOLDERS, logOf } from "../../server/devnet/simulated/token-logs.ts"
import { TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { TOKEN_ADDRESS } from "../../server/devnet/token.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { assertAccessible, assertFitsPhone, choose, fill, press, reach, useConsole } from "./support.ts"

const [PAYER, CUSTOMER, OTHER] = [HOLDERS[0]!, HOLDERS[1]!, HOLDERS[2]!]
const HUGE = 2n ** 256n - 1n
const FIELD = "Search by transaction, address or explorer link"
const PATIENT = { timeout: 60_000 }

const pay = (to: typeof PAYER, value: bigint) => logOf({ kind: "transfer", from: PAYER, to, value })
const timestampOf = (block: number) => 1_700_000_040 + block * 60
const timeOf = (block: number) => new Date(timestampOf(block) * 1000).toISOString()

const rows = (page: Page) => page.getByRole("list", { name: "Matches, newest first" }).getByRole("listitem")

const download = async (page: Page, button: string): Promise<string> => {
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "button", button)])
  return readFile(await file.path(), "utf8")
}

describe("the console's search", () => {
  const chain = new SimulatedChain({ timestampOf })
    .mine(1, Array(260).fill(pay(OTHER, 1n)))
    .mine(1, [pay(CUSTOMER, HUGE)])
    .mine(1, [pay(CUSTOMER, 7n)])
  const app = useConsole(
    Effect.gen(function* () {
      const [node, ledger, broken] = [yield* simulatedNode(chain), yield* startReceiver(), yield* startReceiver()]
      broken.always(({ body }) => respond(body.includes(`${HUGE}`) ? 400 : 200))
      const config = { chain_id: 1, urls: [node.url], confirmations: 0, start: 1, poll_interval_ms: 200 }
      const monitor = {
        network: "chain",
        selector: { kind: "event", address: [TOKEN_ADDRESS], event: TRANSFER },
        message: "=Paid {{ event.args.value }}",
      }
      const resources = {
        networks: [{ id: "chain", module: "evm-rpc", config }],
        sinks: Object.entries({ ledger, broken }).map(([id, { origin }]) => ({
          id,
          module: "webhook",
          config: { url: origin },
        })),
        monitors: [
          { ...monitor, id: "deposits", predicate: "args.value > 1", sinks: ["ledger", "broken"] },
          { ...monitor, id: "dust", predicate: "args.value == 1", sinks: [] },
        ],
      }
      return { tokens: true, resources }
    }),
  )
  beforeAll(async () => {
    await Effect.runPromise(waitForCheckpoint(app.runtime, "chain", 3))
    const idle = { sinks: [{ backlog: 0 }, { backlog: 0 }] }
    await vi.waitFor(async () => assert.deepEqual(await app.api("{ sinks { backlog } }"), idle), PATIENT)
    chain.reorg(1, { length: 2 })
    const query =
      "{ matches(last: 1, includeRetracted: true) { edges { node { deliveries { retraction { state } } } } } }"
    await vi.waitUntil(async () => JSON.stringify(await app.api(query)).includes("DELIVERED"), PATIENT)
  })

  it("tells on a phone whether a customer's deposit arrived, and whether the ledger got it", async () => {
    const page = await app.open("/matches", "read")
    await page.setViewportSize({ width: 390, height: 800 })
    await page.getByText(/^The history reaches back to .* 2023/).waitFor()
    await fill(page, FIELD, ` https://etherscan.io/address/${CUSTOMER.toLowerCase()}#tokentxns `)
    await page.getByText("2 matches, 1 retracted").waitFor()
    await page.reload()
    await rows(page).nth(0).getByText("Retracted at ledger").waitFor()
    await rows(page).nth(1).getByText("Delivered to ledger").waitFor()
    await rows(page).nth(1).getByText("Failed at broken").waitFor()
    assert.deepEqual(await page.locator("main s").allTextContents(), ["=Paid 7"])
    await assertAccessible(page)

    await rows(page).nth(1).getByRole("link").click()
    await page.getByRole("region", { name: "What happened at each sink" }).getByText("HTTP 400").waitFor()
    await assertAccessible(page)
    await page.goBack()

    await press(page, "button", "Filters")
    await choose(page, "Time range", "Last hour")
    await page.getByText("No match that passes the filters has this address").waitFor()
    await press(page, "link", "Search without filters")
    await page.getByText("2 matches, 1 retracted").waitFor()

    await fill(page, FIELD, "0x7099…79C8")
    await page.getByText("The text is shortened").waitFor()
    const unknown = `0x${"ab".repeat(32)}`
    await fill(page, FIELD, unknown)
    await page.getByText("No match has this transaction").waitFor()
    const link = await reach(page, "link", "Look it up on chain")
    assert.strictEqual(await link.getAttribute("href"), `#/transactions/chain/${unknown}`)
    await assertFitsPhone(page)
  })

  it("does not show a sink as healthy while it lacks a deposit that it refused", async () => {
    const page = await app.open("/sinks", "read")
    await page.getByRole("row", { name: "broken" }).getByText("Dead letters").waitFor()
    await page.getByRole("row", { name: "ledger" }).getByText("Running").waitFor()
  })

  it("downloads all that is selected, or nothing", async () => {
    await app.api(`mutation { acknowledge(search: "${CUSTOMER}", comment: "@seen") }`)
    const page = await app.open(`/matches?search=${PAYER}&until=${timeOf(3)}`, "read")
    await page.getByText("Acknowledged by admin").waitFor()
    await page.getByRole("button", { name: "Older" }).click()
    await page.getByText("50 matches on page 2").waitFor()

    await page.getByRole("button", { name: "Download" }).click()
    const [titles, ...lines] = (await download(page, "Save CSV")).trim().split("\r\n")
    assert.lengthOf(lines, 261)
    assert.includeMembers(titles!.split(","), ["time", "acknowledged_by", "event.args.value", "event.transaction.hash"])
    for (const cell of [timeOf(2), `"'=Paid ${HUGE}"`, "ledger: delivered", ",admin,", ",'@seen,", `,'${HUGE},`])
      assert.include(lines[0], cell)

    await page.getByRole("button", { name: "Download" }).click()
    await page.route("**/graphql", (route) => {
      const { query, variables } = route.request().postDataJSON()
      return query.includes("DownloadedMatches") && variables.before !== null ? route.abort() : route.continue()
    })
    await press(page, "button", "Save JSON")
    await page.getByText("Nothing was downloaded").waitFor()
    await assertAccessible(page)
    await page.unrouteAll({ behavior: "wait" })
    const matches = JSON.parse(await download(page, "Save JSON"))
    assert.lengthOf(matches, 261)
    expect(matches[0]).toMatchObject({ event: { args: { value: `${HUGE}` } }, acknowledgement: { comment: "@seen" } })

    await fill(page, FIELD, matches[0].event.transaction.hash.slice(2).toUpperCase())
    await page.getByText("1 match", { exact: true }).waitFor()
  })
})
