import { Effect } from "effect"
import type { Locator, Page } from "playwright-core"
import type { Address } from "viem"
import { assert, describe, it } from "vitest"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { openZeppelin, StandardContracts } from "../support/standard-contracts.ts"
import { assertAccessible, assertFitsPhone, useConsole } from "./support.ts"

const PUT = "mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }"
const BALANCE_OF = "function balanceOf(address account) view returns (uint256)"

const shows = (within: Page | Locator, text: string | RegExp) => within.getByText(text).first().waitFor()
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click()
const field = (within: Page | Locator, label: string) => within.getByLabel(label, { exact: true })
const inspect = (page: Page) => assertAccessible(page).then(() => assertFitsPhone(page))

describe("writing monitors and lists", () => {
  let token: Address
  const app = useConsole(
    Effect.gen(function* () {
      const node = yield* anvil()
      yield* Effect.promise(async () => {
        const contracts = new StandardContracts(node)
        token = await contracts.token()
        await contracts.send(token, "mint(address,uint256)", ACCOUNT, 1_234_500_000n)
      })
      const config = { chain_id: 31_337, urls: [node.url], confirmations: 0, abi_services: false }
      return { resources: { networks: [{ id: "local", module: "evm-rpc", config }] } }
    }),
  )
  const stored = async (id: string) => (await app.api(`{ monitor(id: "${id}") { input } }`)).monitor.input
  const save = async (page: Page, button: string, id: string) => {
    await click(page, button)
    await page.waitForURL(new RegExp(`#/monitors/${id}$`))
    return stored(id)
  }

  it("picks functions, shows their values in their units, and warns about a changing key", async () => {
    const page = await app.open("/new-monitor?way=write")
    await field(page, "Kind").selectOption("state")
    const [first, second] = [field(page, "Read 1"), field(page, "Read 2")]
    await field(first, "Contract").fill(` ${token}\u200b`)
    await field(first, "Function").selectOption({ label: "Safe: getThreshold()" })
    await shows(first, /It gives no value|Not read/)
    await field(first, "Function").selectOption({ label: "ERC-20: totalSupply()" })
    await shows(first, /^1,234\.5 \w+$/)
    const unit = await field(first, "Unit").inputValue()
    assert.isBelow((await page.getByRole("region", { name: "What to watch" }).boundingBox())!.height, 1_100)

    await click(page, "Add a read")
    await field(second, "Contract").fill(token)
    await field(second, "Function").selectOption({ label: "Type it, or paste an ABI…" })
    await field(second, "Signature or ABI").fill(JSON.stringify(openZeppelin("ERC20")))
    await field(second, "Function").selectOption({ label: "balanceOf(address)" })
    await field(second, "account (address)").fill(ACCOUNT)
    await shows(second, `1,234.5 ${unit}`)
    // The token's unit must not stay with the coin.
    await field(first, "What to read").selectOption("balance")
    await shows(first, /^0 \w+/)

    await field(page, "Predicate").fill("reads.balanceOf < 5")
    await field(page, "Gate").selectOption("EDGE")
    await shows(page, "Leave it empty for one alert")
    await field(page, "Separately by").fill("reads.balanceOf")
    await shows(page, "never resolve")
    await field(page, "Title").fill("Held")
    await inspect(page)
    assert.deepEqual((await save(page, "Create monitor", "held")).selector.reads, {
      balance: { balance: token },
      balanceOf: { address: token, function: BALANCE_OF, args: [ACCOUNT], decimals: 6, unit },
    })
  })

  it("duplicates a monitor with all its keys, but never over another", async () => {
    const item = {
      type: "function",
      name: "balanceOf",
      stateMutability: "view",
      inputs: [{ name: "", type: "address" }],
      outputs: [{ name: "", type: "uint256" }],
    }
    const reads = {
      held: { address: token, function: item, args: ["$key"], trusted: [token], decimals: 2 },
      slot: { storage: token, slot: 2, type: "uint256", blocks_ago: 1 },
    }
    const selector = { kind: "state", every: 5, window: "1h", each: [{ key: ACCOUNT }], reads }
    const gate = { type: "EDGE", by: "key", repeatWhen: "reads.held == 0" }
    await app.api(PUT, {
      input: { id: "all", network: "local", sinks: [], selector, predicate: "reads.held < 1", gate },
    })
    const original = await stored("all")
    const page = await app.open("/monitors/all")
    await page.getByRole("link", { name: "Duplicate" }).click()
    await shows(page, "such as key,")
    await field(field(page, "Read 1"), "Unit").fill("cents")
    await shows(page, "12,345,000 cents")
    await field(page, "Id").fill("all")
    await click(page, "Create monitor")
    await shows(page, "already exists")
    assert.deepEqual(await stored("all"), original)

    await field(page, "Id").fill("other")
    await click(page, "Edit as YAML")
    await field(page, "Definition in YAML").waitFor()
    original.selector.reads.held.unit = "cents"
    assert.deepEqual(await save(page, "Create monitor", "other"), { ...original, id: "other" })
  })

  it("edits a monitor as YAML, exactly, and names the line of a mistake", async () => {
    await app.api(PUT, { input: { id: "text", network: "local", selector: { kind: "block" } } })
    const large = "1000000000000000000001"
    const from = `0x${"0".repeat(38)}12`
    const text = `id: text\nnetwork: local\nselector:\n  kind: transaction\n  from: ${from}\n  min_value: ${large}\n`
    for (const [wrong, says] of [
      [`${text}\ttitle: x`, /invalid YAML.*line 7/],
      [`${text}gate: { type: max_once, window_ms: 0 }`, /gate\.window_ms.*line 7/],
      [`${text}---\n${text}`, /second monitor.*line 8/],
      ["", /expected a monitor/],
    ] as const) {
      const query = "query ($wrong: String!) { parseMonitorYaml(text: $wrong) { input problems { path message } } }"
      const { input, problems } = (await app.api(query, { wrong })).parseMonitorYaml
      assert.isNull(input)
      assert.match(JSON.stringify(problems), says)
    }

    const page = await app.open("/monitors/text/edit")
    await click(page, "Edit as YAML")
    const yaml = field(page, "Definition in YAML")
    await yaml.fill(`${text}predicate: valu > 1`)
    await shows(page, /predicate: there is no field valu.*line 7/)
    await inspect(page)
    await yaml.fill(text.replace("id: text", "id: all"))
    await click(page, "Save")
    await shows(page, "id: must stay text")
    await yaml.fill(text)
    await click(page, "Edit in the form")
    assert.equal(await field(page, "Min value").inputValue(), large)
    await shows(page, "This edit changes what the monitor matches")
    assert.deepEqual((await save(page, "Save", "text")).selector, { kind: "transaction", from, min_value: large })
  })

  it("creates a list from an uploaded CSV", async () => {
    const page = await app.open("/new-list")
    const upload = (text: string) =>
      page
        .locator("input[type=file]")
        .setInputFiles({ name: "customers.csv", mimeType: "text/csv", buffer: Buffer.from(`\ufeff${text}`) })
    await field(page, "Name").fill("customers")
    await upload(`name;address\r\nA;${ACCOUNT}\r\nB;1,2E+47`)
    await shows(page, /customers\.csv: .*line 3/)
    await click(page, "Create list")
    await upload(`name;address\r\nA;${ACCOUNT}\r\nB;${token}`)
    await shows(page, "Found 2 values")
    await inspect(page)
    await click(page, "Create list")
    await page.waitForURL(/#\/lists\/customers$/)
    assert.equal((await app.api('{ list(id: "customers") { count } }')).list.count, 2)
  })
})
