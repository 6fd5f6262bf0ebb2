/* A form never saves something wider than what it shows, and a label says what is true. */
import { Effect } from "effect"
import type { Page } from "playwright-core"
import { assert, expect, it } from "vitest"
import { addressOf, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { anvil } from "../support/anvil.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { startProxy } from "./support/proxy.ts"
import { assertAccessible, choose, fill, press, useConsole } from "./support.ts"

const PATIENT = { timeout: 30_000 }
const PUT = "mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }"
const SECRET = `whsec_${Buffer.alloc(32, 7).toString("base64")}`

const feed = new ScriptedFeed()
let receiver: Effect.Success<ReturnType<typeof startReceiver>>

const app = useConsole(
  Effect.gen(function* () {
    const node = yield* anvil()
    receiver = yield* startReceiver()
    process.env["FAITHFUL_SIGNING_SECRET"] = SECRET
    yield* Effect.addFinalizer(() => Effect.sync(() => delete process.env["FAITHFUL_SIGNING_SECRET"]))
    feed.append(Array.from({ length: 130 }, (_, i) => ({ ...transfer(1000 + i), time: Date.now() })))
    const idle = Array.from({ length: 25 }, (_, i) =>
      allTransfers([], { id: `m${10 + i}`, selector: { name: "Idle" } }),
    )
    const gate = { type: "sum", of: "args.value", above: 100_000, window: "1h" }
    const selector = { kind: "event", address: addressOf(1), event: TRANSFER }
    const config = { url: receiver.origin, signing_secrets: ["env:FAITHFUL_SIGNING_SECRET"] }
    return {
      plugins: [scriptedSource(feed)],
      resources: {
        networks: [
          { id: "test", module: "scripted", config: {} },
          { id: "local", module: "evm-rpc", config: { chain_id: 31_337, url: node.url, abi_services: false } },
        ],
        sinks: [
          { id: "hook", module: "webhook", buffer: "DURABLE", config },
          { id: "worded", module: "webhook", config: { ...config, body_template: "{{ type }}" } },
        ],
        monitors: [
          ...idle,
          allTransfers([], { id: "zebra" }),
          allTransfers([], { id: "total", gate }),
          { id: "token", network: "local", selector, sinks: [] },
        ],
        lists: [{ id: "deposits", values: [addressOf(2)] }],
      },
    }
  }),
)

const sees = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor()
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click()
const leaveField = (page: Page) => page.locator("h1").click()

it("keeps a filter by a monitor that is not among the first 20, picked or typed", async () => {
  for (const view of ["/matches", "/dead-letters"]) {
    const page = await app.open(view)
    const field = page.getByRole("combobox", { name: "Monitor" })
    await choose(page, "Monitor", "zebra")
    // The choices are the first 20 again.
    await field.press("ArrowDown")
    await page.getByRole("option", { name: "m10" }).waitFor()
    await leaveField(page)
    await page.getByRole("listbox").waitFor({ state: "detached" })
    assert.deepEqual([await field.inputValue(), page.url().split("?")[1]], ["zebra", "monitor=zebra"])

    await field.fill("m34")
    await page.keyboard.press("Tab")
    await expect.poll(() => page.url(), PATIENT).toContain("monitor=m34")
    await field.fill("m3")
    await page.keyboard.press("Escape")
    await leaveField(page)
    assert.strictEqual(await field.inputValue(), "m34")
    await field.fill("")
    await expect.poll(() => page.url(), PATIENT).not.toContain("monitor")
  }
})

it("saves no route or silence while a monitor is typed but not picked", async () => {
  for (const [kind, button] of [
    ["route", "Create route"],
    ["silence", "Silence"],
  ] as const) {
    const page = await app.open(`/new-${kind}`)
    const read = async () => (await app.api(`{ rules: ${kind}s { match { monitors } } }`)).rules
    if (kind === "route") {
      await fill(page, "Name", "one")
      await press(page, "checkbox", "hook")
    }
    await fill(page, "Monitors", "m34")
    await leaveField(page)
    await click(page, button)
    await page.locator("[aria-invalid=true]:focus").waitFor()
    await sees(page, "This monitor is not added yet")
    assert.deepEqual(await read(), [])
    await assertAccessible(page)
    await page.getByRole("combobox", { name: "Monitors" }).press("Enter")
    await page.getByRole("button", { name: "Remove m34" }).waitFor()
    await click(page, button)
    await expect.poll(read, PATIENT).toEqual([{ match: { monitors: ["m34"] } }])
  }
})

it("saves no monitor of every contract while its address is a blank list", async () => {
  const page = await app.open("/monitors/token/edit")
  const read = async () => (await app.api(`{ monitor(id: "token") { selector } }`)).monitor.selector.address
  await page.getByLabel("Address: form").selectOption({ label: "List" })
  await click(page, "Save")
  await page.locator("[aria-invalid=true]:focus").waitFor()
  await sees(page, "Fill this in, or choose “Values”.")
  assert.strictEqual((await read()).toLowerCase(), addressOf(1).toLowerCase())
  await page.keyboard.insertText("deposits")
  await click(page, "Save")
  await expect.poll(read, PATIENT).toEqual({ list: "deposits" })
})

it("reads pasted rows as it reads a file", async () => {
  const [a, b, c] = [3, 4, 5].map(addressOf)
  const page = await app.open("/lists/deposits")
  await fill(page, "Values", `${a}\n#N/A\n${b}`)
  await sees(page, /has #N\/A in place of a value.*line 2/i)
  await fill(page, "Values", `${a}\t${b}\n${c}\t`)
  await sees(page, "has several columns of addresses")
})

it("refuses a message that reads a field which the event lacks", async () => {
  const page = await app.open("/monitors/zebra/edit")
  await fill(page, "Message", "Got {{ event.args.valeu }}")
  await sees(page, /event\.args has no field valeu; it has value/)
  await click(page, "Save")
  await sees(page, "Not saved")
  assert.isNull((await app.api(`{ monitor(id: "zebra") { message } }`)).monitor.message)
})

it("sends a webhook a signed digest without matches when asked, and shows the answer", async () => {
  const page = await app.open("/sinks/hook")
  await press(page, "button", "Check")
  await sees(page, "send a test instead")
  assert.isEmpty(receiver.requests)
  receiver.always(respond(404, { body: "no such page" }))
  await press(page, "button", "Send a test")
  await sees(page, /HTTP 404 from .*no such page/)
  receiver.always(respond(200, { body: "thanks" }))
  await press(page, "button", "Send a test")
  await sees(page, /HTTP 200 from .*thanks/)
  assert.lengthOf(receiver.requests, 2)
  const { body, headers } = receiver.requests[1]!
  assert.deepEqual(JSON.parse(String(body)), { type: "digest", matches: [] })
  assert.containsAllKeys(headers, ["webhook-signature", "blockwatcher-signature"])
  assert.strictEqual(headers["blockwatcher-context"], '{"matches":[]}')

  const worded = await app.open("/sinks/worded")
  await worded.getByRole("button", { name: "Check" }).waitFor()
  assert.strictEqual(await worded.getByRole("button", { name: "Send a test" }).count(), 0)
  const { testSink } = await app.api(`mutation { testSink(id: "worded") { reason } }`)
  assert.match(testSink.reason, /nothing was sent/)
  assert.lengthOf(receiver.requests, 2)
})

it("loads a page that was first opened while the server was down, once it is back", async ({ onTestFinished }) => {
  const proxy = await startProxy(app.url, "/watch")
  onTestFinished(proxy.close)
  const page = await app.context.newPage()
  await page.goto(`${proxy.url}/#/sinks`)
  await page.getByText("Connected", { exact: true }).first().waitFor()
  proxy.setDown(true)
  await press(page, "link", "Lists")
  await sees(page, "This page cannot be shown")
  proxy.setDown(false)
  await page.getByRole("link", { name: "deposits" }).waitFor()
  // React logs what its boundary has caught.
  for (const trouble of app.takeTroubles()) assert.match(trouble, /preload|dynamically imported|MIME type/)
})

it("labels a durable sink's retries, the reach of Since, and totals truthfully", async () => {
  await sees(await app.open("/sinks/hook"), /^Until it is delivered, at most/)
  await sees(await app.open("/sinks/worded"), /^8 attempts|^Until it is delivered/)
  const list = await app.open("/lists/deposits")
  await press(list, "checkbox", /^Also find earlier/)
  await sees(list, /back to the network's start/)
  await sees(await app.open("/monitors/total"), "exceeds 100,000 base units")
  const { matches } = await app.api(`{ matches(monitor: "total", first: 1) { nodes { id } } }`)
  await sees(await app.open(`/matches/${matches.nodes[0].id}`), /^100,\d{3} base units from \d+ hits/)
})

it("returns from a match to the same page of a search", async () => {
  const page = await app.open("/matches?monitor=zebra&range=24h")
  const firstMatch = page.locator(".section li a").first()
  for (const number of [2, 3]) {
    const before = await firstMatch.getAttribute("href")
    await click(page, "Older")
    // The earlier rows stay until the next have loaded, and meanwhile another click turns no page.
    await expect.poll(() => firstMatch.getAttribute("href"), PATIENT).not.toBe(before)
    await sees(page, `${number === 2 ? 50 : 30} matches on page ${number}`)
  }
  await firstMatch.click()
  await page.getByRole("heading", { name: "What happened at each sink" }).waitFor()
  await page.goBack()
  await sees(page, "30 matches on page 3")
})

it("sends one request for a double click", async () => {
  await app.api(PUT, { input: allTransfers([], { id: "twice", selector: { name: "Idle" } }) })
  for (const [view, button, done] of [
    ["/new-silence?monitor=twice", "Silence", "Silenced until"],
    ["/monitors/twice/edit", "Save", "is saved"],
  ] as const) {
    const page = await app.open(view)
    let mutations = 0
    page.on("request", (request) => void (mutations += Number(request.postData()?.includes('"mutation') ?? false)))
    await page.getByRole("button", { name: button, exact: true }).dblclick()
    await sees(page, done)
    assert.strictEqual(mutations, 1, view)
  }
})
