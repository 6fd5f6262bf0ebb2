import { Effect } from "effect"
import type { Locator, Page } from "playwright-core"
import type { Address } from "viem"
import { assert, describe, expect, it } from "vitest"
import { evmFunction } from "../../plugins/sources/evm-rpc/index.ts"
import { TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { startReceiver } from "../support/receiver.ts"
import { openZeppelin, StandardContracts } from "../support/standard-contracts.ts"
import { assertAccessible, assertFitsPhone, choose, fill, press, reach, useConsole } from "./support.ts"

const WORTH = "function worth(address token, uint256 amount) returns (uint256)"
const PUT = "mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }"

const shows = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor()

describe("the monitor editor", () => {
  let token: Address
  const app = useConsole(
    Effect.gen(function* () {
      const node = yield* anvil()
      yield* Effect.promise(async () => {
        const contracts = new StandardContracts(node)
        token = await contracts.token()
        for (const amount of [5n, 2_000n, 70n, 250_000n]) {
          await node.client.increaseTime({ seconds: 600 })
          await contracts.send(token, "mint(address,uint256)", ACCOUNT, amount * 10n ** 6n)
        }
      })
      const stuck = yield* startReceiver()
      stuck.always({ kind: "hang" })
      const config = { chain_id: 31_337, urls: [node.url], confirmations: 0, abi_services: false }
      return {
        plugins: [evmFunction({ signature: WORTH, run: async ([, amount]) => amount })],
        resources: {
          networks: [
            { id: "local", module: "evm-rpc", config },
            { id: "stuck", module: "evm-rpc", config: { ...config, urls: [stuck.origin] } },
          ],
          sinks: ["ops", "pager"].map((id) => ({ id, module: "log", config: {} })),
          routes: [{ id: "urgent", match: { severity: ["critical"] }, sinks: ["pager"] }],
          lists: [{ id: "wallets", values: [ACCOUNT] }],
        },
      }
    }),
  )
  const stored = async (id: string) => (await app.api(`{ monitor(id: "${id}") { input } }`)).monitor.input

  it("offers the presets of an address with their counts, and puts it into a watch with the ticked ones", async () => {
    const page = await app.open("/new-monitor")
    await fill(page, "Address", "0x12")
    await page.keyboard.press("Enter")
    await shows(page, "is not an address")
    await fill(page, "Address", ` ${token.toLowerCase()}\u200b`)
    for (const text of ["Who can change it", "Not watched", /about [\d,]+ calls a day/]) await shows(page, text)
    await press(page, "checkbox", /^Large mint/)
    await press(page, "button", "Watch this address")
    await shows(page, "Complete or untick: Large mint.")
    await fill(page, "Amount", "1,000")
    await page
      .getByRole("listitem")
      .filter({ hasText: "Large mint" })
      .getByText(/^2 times in/)
      .waitFor()
    await shows(page, "failed-calls is left out")
    await press(page, "checkbox", /^Failed calls/)
    await shows(page, /sends the matches of \d+ monitors to pager/)
    await assertAccessible(page)
    await assertFitsPhone(page)

    await press(page.getByRole("listitem").filter({ hasText: "Large mint" }), "button", /^Edit.*event/)
    await page.getByRole("textbox", { name: "Predicate" }).getByText("'1000'").waitFor()
    await fill(page, "Predicate", "args.value >= units('500000', 6)")
    await shows(page, "Its title or message still says 1,000")
    await page.goBack()

    await fill(page, "Trusted", ACCOUNT)
    await fill(page, "Name", "Dollar")
    await press(page, "checkbox", /^Owner changed/)
    await press(page, "button", "Watch this address")
    await page.waitForURL(/#\/contracts\?/)
    const presets = {
      "large-mint": { amount: "1,000" },
      "owner-changed": false,
      "failed-calls": true,
      "funds-leaving": { trusted: ACCOUNT },
    }
    assert.deepEqual((await app.api("{ watches { id addresses { address name presets } } }")).watches, [
      { id: "console", addresses: [{ address: token, name: "Dollar", presets }] },
    ])
    const all = async () => JSON.stringify(await app.api("{ monitors { id predicate } }"))
    await expect.poll(all, { timeout: 60_000 }).toContain("'1000'")
    assert.notInclude(await all(), "owner-changed")

    const again = await app.open(`/new-monitor?network=local&address=${token}`)
    await shows(again, "It is already in the watch console")
    await app.api(`mutation { deleteWatch(id: "console") }`)
  })

  it("writes one with completion, a marked error, a backtest and a preview", async () => {
    const page = await app.open(`/new-monitor?address=${token}&way=write`)
    await shows(page, "No ABI was found")
    await page.getByText("Paste an ABI", { exact: true }).press("Enter")
    await fill(page, "Pasted ABI", JSON.stringify(openZeppelin("ERC20")))
    await press(page, "checkbox", /^Transfer/)
    await shows(page, "Ctrl+Space lists")

    await fill(page, "Predicate", "args.valeu > 1")
    assert.strictEqual(await page.locator(".cm-lintRange-error").textContent(), "valeu")
    await fill(page, "Predicate", "")
    const complete = async (typed: string, option: RegExp) => {
      await page.keyboard.type(typed)
      await page.getByRole("option", { name: option, selected: true }).waitFor()
      await page.keyboard.press("Enter")
    }
    await complete("valu", /^args\.value/)
    await complete(" > units('100', 6) && args.to in list('w", /^wallets/)
    await fill(page, "Title", "Große Transfers")
    await shows(page, "Nobody gets these matches")
    await choose(page, "Severity", "Critical")
    await shows(page, "sends these matches to pager")

    await press(page, "button", "Run a backtest")
    await shows(page, /^2 matches in blocks/)
    await fill(page, "Message", "{{ event.args.value | units(6) }} USD arrived")
    await page.getByRole("article").getByText("250000 USD arrived").waitFor()
    await choose(page, "Gate", "Max once: a cooldown")
    await shows(page, "This result is of an earlier draft")
    await fill(page, "Window", "soon")
    await press(page, "button", "Create monitor")
    await shows(page, "Correct the marked fields")
    await assertAccessible(page)
    await assertFitsPhone(page)
    await fill(page, "Window", "15 min")

    await press(page, "link", "Overview")
    await page.getByRole("heading", { name: "Overview" }).waitFor()
    await page.goBack()
    await shows(page, "the draft that you left")
    await fill(page, "Id", "whales")
    await press(page, "button", "Copy YAML")
    await page.getByRole("dialog").getByText("id: whales").waitFor()
    await page.keyboard.press("Escape")
    await press(page, "button", "Create monitor")
    await page.waitForURL(/#\/monitors\/whales$/)
    assert.deepEqual(await stored("whales"), {
      id: "whales",
      network: "local",
      title: "Große Transfers",
      severity: "CRITICAL",
      message: "{{ event.args.value | units(6) }} USD arrived",
      selector: { kind: "event", address: token, event: TRANSFER },
      predicate: "args.value > units('100', 6) && args.to in list('wallets')",
      gate: { type: "MAX_ONCE", window: "15m", by: null },
      enabled: true,
    })
    const { auditLog } = await app.api(`{ auditLog(resource: "whales") { edges { cursor } } }`)
    assert.lengthOf(auditLog.edges, 1, "checks while typing are not audited")
  })

  const group = (within: Page | Locator, name: string) => within.getByRole("group", { name, exact: true }).first()
  /** Not by a key, which would close a fold that a problem has just opened. */
  const unfold = (within: Locator) =>
    within.locator("details").evaluateAll((folds: Array<any>) => folds.forEach((fold) => (fold.open = true)))
  /** Adds a named row to a group, and returns the fields of its value. */
  const addRow = async (page: Page, label: string, name: string) => {
    await page.getByRole("button", { name: `Add to ${label}` }).press("Enter")
    await page.getByLabel(`${label}: name 1`).fill(name)
    return group(page, `${label}: value 1`)
  }
  const startRead = async (page: Page, kind: string, name: string) => {
    await page.getByRole("button", { name: "Add a read" }).press("Enter")
    const read = group(page, "Read 1")
    await read.getByLabel("What to read").selectOption(kind)
    await read.getByLabel("Name").fill(name)
    return read
  }
  const addRead = async (page: Page, kind: string, address: string) =>
    (await startRead(page, kind, "x")).getByLabel("Account").fill(address)
  const OWNERS = "function getOwners() view returns (address[])"
  for (const { kind, selector, write } of [
    {
      kind: "Event",
      selector: { event: TRANSFER, reads: { x: { code: "$args.to" } }, logs: { paid: { event: TRANSFER } } },
      write: async (page: Page) => {
        await page.getByLabel("Events", { exact: true }).fill(TRANSFER)
        await addRead(page, "code", "$args.to")
        await (await addRow(page, "Logs", "paid")).getByRole("textbox", { name: "Event" }).fill(TRANSFER)
      },
    },
    {
      kind: "Transaction",
      selector: { depth: "any", involves: ACCOUNT, reads: { x: { nonce: "$to" } } },
      write: async (page: Page) => {
        await page.getByLabel("Depth").selectOption({ label: "any" })
        await page.getByRole("textbox", { name: "Involves" }).fill(ACCOUNT)
        await addRead(page, "nonce", "$to")
      },
    },
    {
      kind: "Call",
      selector: {
        address: ACCOUNT,
        function: OWNERS,
        reads: { usd: { plugin: "worth", args: [ACCOUNT, "1000000000000000000001"] } },
      },
      write: async (page: Page) => {
        await page.getByRole("textbox", { name: "Address", exact: true }).fill(ACCOUNT)
        await page.getByLabel("Functions", { exact: true }).fill(OWNERS)
        const read = await startRead(page, "plugin", "usd")
        await read.getByLabel("Plugin", { exact: true }).selectOption({ label: "worth" })
        await shows(page, WORTH)
        await read.getByLabel("token (address)").fill(ACCOUNT)
        await read.getByLabel("amount (uint256)").fill("1000000000000000000001")
        await read.getByRole("button", { name: "Read now" }).click()
        await shows(page, "1,000,000,000,000,000,000,001")
      },
    },
    {
      kind: "State",
      selector: { ago: "1h", each: { address: ACCOUNT, function: OWNERS }, reads: { x: { balance: "$key" } } },
      write: async (page: Page) => {
        await page.getByLabel("Compare with how long ago", { exact: true }).fill("1h")
        await page.getByLabel("Repeat for each: form").selectOption({ label: "Result of a function" })
        const each = group(page, "Repeat for each")
        await each.getByRole("textbox", { name: "Address" }).last().fill(ACCOUNT)
        await each.getByRole("textbox", { name: "Function" }).fill(OWNERS)
        await addRead(page, "balance", "$key")
      },
    },
  ])
    it(`creates the nested keys of the kind ${kind}, and saves them as they are`, async () => {
      const id = kind.toLowerCase()
      const page = await app.open("/new-monitor?way=write")
      await page.getByLabel("Network").selectOption("local")
      await page.getByLabel("Kind").selectOption({ label: kind })
      await unfold(page.getByRole("region", { name: "What to watch" }))
      await write(page)
      await page.getByLabel("Title").fill(kind)
      await page.getByRole("button", { name: "Create monitor" }).click()
      await page.waitForURL(new RegExp(`#/monitors/${id}$`))
      const read = async () => (await app.api(`{ monitor(id: "${id}") { input revision } }`)).monitor
      const created = await read()
      assert.deepEqual(created.input.selector, { kind: id, ...selector })

      await page.evaluate(`location.hash = "/monitors/${id}/edit"`)
      await page.getByRole("button", { name: "Save" }).click()
      await page.waitForURL(new RegExp(`#/monitors/${id}$`))
      assert.deepEqual(await read(), created)
    })

  it("shows the queue of a monitor of waiting calls, and saves it without reads", async () => {
    const selector = { kind: "state", each: { queue: "timelock", address: token } }
    await app.api(PUT, { input: { id: "queued", network: "local", sinks: [], selector } })
    const page = await app.open("/monitors/queued/edit")
    assert.strictEqual(
      await page.getByLabel("Repeat for each: form").locator(":checked").innerText(),
      "Call in a queue",
    )
    await fill(page, "Title", "Queued")
    await press(page, "button", "Save")
    await page.waitForURL(/#\/monitors\/queued$/)
    assert.deepEqual((await app.api(`{ monitor(id: "queued") { input } }`)).monitor.input.selector, selector)
  })

  it("overwrites neither a taken id nor someone else's edit, and loses no key", async () => {
    const input = {
      id: "vault",
      network: "local",
      sinks: [],
      labels: { team: "a=b" },
      selector: {
        kind: "event",
        address: [token],
        event: { type: "event", name: "Paused", inputs: [{ name: "account", type: "address" }] },
        reads: { supply: { address: "$address", function: "function totalSupply() view returns (uint256)" } },
      },
      predicate: "// A comment.\r\nreads.supply > 0",
      gate: { type: "ABSENCE", window: "25h", by: "args.account", keys: { list: "wallets" } },
    }
    await app.api(PUT, { input })
    const page = await app.open("/new-monitor?way=write")
    await choose(page, "Network", "stuck")
    await choose(page, "Kind", "Block")
    await press(page, "button", "Run a backtest")
    await press(page, "button", "Cancel the backtest")
    await shows(page, "Cancelled.")
    await fill(page, "Title", "Vault")
    await page.keyboard.press("Enter")
    await shows(page, "already exists")

    await page.evaluate(`location.hash = "/monitors/vault/edit"`)
    await fill(page, "Separately by", "args.account ")
    await shows(page, "This edit changes what the monitor matches")
    await app.api(PUT, { input: { ...input, severity: "INFO" } })
    const theirs = await stored("vault")
    await press(page, "button", "Save")
    await reach(page, "button", "Load the newer definition")
    assert.deepEqual(await stored("vault"), theirs)
    await assertAccessible(page)

    await press(page, "button", "Load the newer definition")
    await fill(page, "Title", "Mine")
    await press(page, "button", "Save")
    await page.waitForURL(/#\/monitors\/vault$/)
    assert.deepEqual(await stored("vault"), { ...theirs, title: "Mine" })
  })

  it("sets reminders without a warning that alerts end, and counts different values", async () => {
    const selector = { kind: "event", address: token, event: "event Paused(address account)" }
    await app.api(PUT, {
      input: { id: "paused", network: "local", sinks: [], selector, gate: { type: "ABSENCE", window: "1h" } },
    })
    const page = await app.open("/monitors/paused/edit")
    await fill(page, "Remind every", "30s")
    await shows(page, "from a minute to a year")
    await fill(page, "Remind every", "30 Min")
    assert.equal(await page.getByText("This edit changes what the monitor matches").count(), 0)
    await assertAccessible(page)
    await press(page, "button", "Save")
    await page.waitForURL(/#\/monitors\/paused$/)
    await shows(page, "Reminds every")
    await page.getByText("30m", { exact: true }).waitFor()

    await page.evaluate(`location.hash = "/monitors/paused/edit"`)
    await choose(page, "Gate", "Threshold: a burst of hits")
    await fill(page, "Count", "3")
    await fill(page, "Count different", "args.account")
    await press(page, "button", "Save")
    await page.waitForURL(/#\/monitors\/paused$/)
    await shows(page, "Each with another")
    const { monitor } = await app.api(`{ monitor(id: "paused") { gate { count distinct repeat } } }`)
    assert.deepEqual(monitor.gate, { count: 3, distinct: "args.account", repeat: null })
  })
})
