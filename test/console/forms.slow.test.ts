import { Effect, Schema } from "effect"
import type { Page } from "playwright-core"
import { assert, describe, it, vi } from "vitest"
import { SinkPlugin } from "../../core/plugin/index.ts"
import { Seeds } from "../../core/services/seeds.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { type SimulatedNode, simulatedNode } from "../../server/devnet/simulated/node.ts"
import { TRANSFER, transfer } from "../../server/devnet/simulated/transfer.ts"
import { makeCertificate } from "../support/destinations/email.ts"
import { type Receiver, respond, startReceiver } from "../support/receiver.ts"
import { assertAccessible, assertFitsPhone, choose, fill, press, tabTo, useConsole } from "./support.ts"

const Config = Schema.Struct({
  key: Schema.String.annotateKey({ description: "The key of the account." }),
  limit: Schema.Int.check(Schema.isGreaterThan(0)),
  floor: Schema.optionalKey(Schema.Union([Schema.Int, Schema.String])),
  colour: Schema.Literals(["red", "green"]).pipe(Schema.withDecodingDefault(Effect.succeed("red" as const))),
  loud: Schema.optionalKey(Schema.Boolean),
  rooms: Schema.optionalKey(Schema.Array(Schema.String)),
  headers: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
  target: Schema.optionalKey(
    Schema.Union([
      Schema.Struct({ kind: Schema.Literal("team"), team: Schema.String }),
      Schema.Struct({ kind: Schema.Literal("person"), pager: Schema.Int }),
    ]),
  ),
})

/** The configs with which the plugin was built, with their secrets. */
const built: Array<typeof Config.Type> = []

const beeper = SinkPlugin.make({
  name: "beeper",
  config: Config,
  sensitive: ["key", "headers.*"],
  make: (config) => Effect.sync(() => (built.push(config), { timeoutMs: 1_000, deliver: () => Effect.void })),
})

const eventually = (check: () => Promise<unknown> | void) => vi.waitFor(check, { timeout: 30_000, interval: 100 })

const heading = (page: Page, name: string) => page.getByRole("heading", { name, exact: true, level: 1 }).waitFor()

const unfold = async (page: Page, title: string) => {
  await tabTo(page.locator("summary", { hasText: title }))
  await page.keyboard.press("Enter")
}

const assertUsable = async (page: Page) => {
  await assertAccessible(page)
  await assertFitsPhone(page)
}

describe("the console's networks and sinks", () => {
  const chain = new SimulatedChain({ chainId: 31_337 }).mine(3)
  let node: SimulatedNode
  let receiver: Receiver
  const app = useConsole(
    Effect.gen(function* () {
      node = yield* simulatedNode(chain)
      receiver = yield* startReceiver()
      return { tokens: true, plugins: [beeper] }
    }),
  )
  const put = (kind: string, input: object) =>
    app.api(`mutation ($input: ${kind}Input!) { put${kind}(input: $input) { id } }`, { input })
  const stored = async (kind: string, id: string, fields: string) =>
    (await app.api(`{ one: ${kind}(id: "${id}") { ${fields} } }`)).one

  // Earlier tests leave these behind, unless a test runs alone.
  const ensure = async (kind: string, id: string, module: string, config: object) =>
    (await stored(kind.toLowerCase(), id, "id")) ?? put(kind, { id, module, config })
  const ensureNetwork = () =>
    ensure("Network", "local", "evm-rpc", { chain_id: 31_337, urls: [node.url], confirmations: 0 })
  const ensureWebhook = () => ensure("Sink", "webhook", "webhook", { url: `${receiver.origin}/old` })
  /** The network `local`, with three dead letters each for the failing `webhook` and the paused `beeper`. */
  const ensureDeadLetters = async () => {
    if ((await stored("monitor", "transfers", "id")) !== null) return
    await ensureNetwork()
    await ensureWebhook()
    // A paused sink has dead letters only with this buffer.
    await put("Sink", { id: "beeper", module: "beeper", buffer: "MEMORY", config: { key: "s3cret", limit: 1 } })
    receiver.always(({ path }) => respond(path === "/new" ? 200 : 403))
    const selector = { kind: "event", event: TRANSFER }
    await put("Monitor", { id: "transfers", network: "local", selector, sinks: ["webhook", "beeper"] })
    await eventually(async () =>
      assert.isNotNull((await stored("network", "local", "checkpoint { network }")).checkpoint),
    )
    await app.api('mutation { pauseSink(id: "beeper") { id } }')
    await eventually(async () => {
      chain.mine(1)
      assert.isNotNull((await stored("monitor", "transfers", "effectiveFrom { primary }")).effectiveFrom)
    })
    chain.mine(3, [transfer(1, 2, 3, 100)])
    await eventually(async () =>
      assert.strictEqual((await stored("network", "local", "deadLetterCount")).deadLetterCount, 6),
    )
  }

  it("lead from a node's URL to a network, a destination and the first monitor", async () => {
    const page = await app.open("/new-network")
    await fill(page, "Node URL", `${receiver.origin}/no-node`)
    await page.keyboard.press("Enter")
    await page.getByText("This does not seem to be an EVM node").waitFor()
    await assertAccessible(page)
    await fill(page, "Node URL", ` ${node.url} `)
    await page.keyboard.press("Enter")
    await page.getByText("It is local, so blocks are read at once.").waitFor()
    await assertUsable(page)
    await page.keyboard.press("Enter")
    await heading(page, "local")
    assert.include((await stored("network", "local", "config")).config, { chain_id: 31_337, confirmations: 0 })

    await press(page, "link", "Add a destination")
    await assertUsable(page)
    await press(page, "link", /^Webhook/)
    await fill(page, "URL", `${receiver.origin}/old`)
    await page.keyboard.press("Enter")
    const next = page.getByRole("link", { name: "Add a monitor" })
    assert.strictEqual(await next.getAttribute("href"), "#/new-monitor?network=local&sink=webhook")
    assert.hasAllKeys((await stored("sink", "webhook", "config")).config, ["url"])
    assert.strictEqual((await stored("sink", "webhook", "buffer")).buffer, "DURABLE")
  })

  it("give a user's plugin a form, which keeps its secrets when another key is edited", async () => {
    await ensureWebhook()
    const page = await app.open("/new-sink?module=beeper")
    await fill(page, "Name", "webhook")
    await fill(page, "Key", " s3cret\u200b")
    assert.strictEqual(await page.getByLabel("Key", { exact: true }).getAttribute("type"), "password")
    await fill(page, "Limit", "5 a day")
    await page.getByText("Write a whole number, without a unit.").waitFor()
    await fill(page, "Limit", "0")
    await press(page, "button", "Save")
    await page.locator("[aria-invalid=true]:focus").and(page.getByLabel("Limit")).waitFor()
    await fill(page, "Limit", "1,000")
    await unfold(page, "More settings")
    await fill(page, "Floor", `${2n ** 255n}`)
    await choose(page, "Loud", "No")
    await fill(page, "Rooms", " ops \n\nsecurity\n")
    await press(page, "button", "Add to Headers")
    await page.keyboard.type("X-Token")
    await fill(page, "Headers: value 1", "t0ken")
    await choose(page, "Target: form", "Person")
    await fill(page, "Pager", "7")
    await unfold(page, "Buffer, retry")
    await fill(page, "Deliveries per window", "30")
    await choose(page, "Resets", "No")
    await press(page, "button", "Save")
    await page.getByText('The sink "webhook" already exists.').waitFor()
    await assertUsable(page)
    await fill(page, "Name", "beeper")
    await page.keyboard.press("Enter")
    await heading(page, "beeper")
    const expected: typeof Config.Type = {
      key: "s3cret",
      limit: 1_000,
      floor: `${2n ** 255n}`,
      colour: "red",
      loud: false,
      rooms: ["ops", "security"],
      headers: { "X-Token": "t0ken" },
      target: { kind: "person", pager: 7 },
    }
    assert.deepEqual(built.at(-1), expected)
    const before = await stored("sink", "beeper", "revision config")
    assert.notProperty(before.config, "colour")

    await press(page, "link", "Edit")
    await press(page, "button", "Save")
    await heading(page, "beeper")
    assert.deepEqual(await stored("sink", "beeper", "revision config"), before)

    await press(page, "link", "Edit")
    await fill(page, "Key", "a slip")
    await fill(page, "Key", "")
    await fill(page, "Limit", "2")
    await page.keyboard.press("Enter")
    await heading(page, "beeper")
    await eventually(() => assert.deepEqual(built.at(-1), { ...expected, limit: 2 }))
  })

  it("set a sink's confirmations, and keep them when another field is edited", async () => {
    await ensureNetwork()
    await put("Sink", { id: "waiting", module: "log", config: {} })
    const page = await app.open("/sinks/waiting/edit")
    const saveAndRead = async () => {
      await press(page, "button", "Save")
      await heading(page, "waiting")
      return stored("sink", "waiting", "confirmations concurrency")
    }
    for (const confirmations of [12, "finalized"]) {
      await unfold(page, "Buffer, retry")
      await fill(page, "Confirmations", `${confirmations}`)
      assert.deepEqual(await saveAndRead(), { confirmations, concurrency: 1 })
      await press(page, "link", "Edit")
    }
    await page.close()

    const confirmations = { local: 12, base: "safe" }
    await put("Sink", { id: "waiting", module: "log", config: {}, confirmations })
    const other = await app.open("/sinks/waiting/edit")
    await unfold(other, "Buffer, retry")
    await fill(other, "Concurrency", "2")
    await assertUsable(other)
    await press(other, "button", "Save")
    await other.getByText(/local: 12, base: safe|base: safe, local: 12/).waitFor()
    await other.getByText('its confirmations name the network "base", which does not exist').waitFor()
    assert.deepEqual(await stored("sink", "waiting", "confirmations concurrency"), { confirmations, concurrency: 2 })
    await app.api('mutation { deleteSink(id: "waiting") }')
  })

  it("name a seed, and never overwrite a concurrent edit", async () => {
    const definition = { id: "seeded", module: "log", config: {} }
    await app.run(
      Seeds.use((seeds) =>
        seeds.apply([{ kind: "sink", path: "sinks/seeded.json", text: JSON.stringify(definition) }]),
      ),
    )
    const page = await app.open("/sinks/seeded/edit")
    await page.getByText("The next change of sinks/seeded.json overwrites").waitFor()
    await put("Sink", { ...definition, config: { level: "warn" } })
    await choose(page, "Format", "message")
    await press(page, "button", "Save")
    await page.getByText("someone else has changed").waitFor()
    await assertAccessible(page)
    await press(page, "button", "Load the newer definition")
    await page.getByText("someone else has changed").waitFor({ state: "detached" })
    await choose(page, "Format", "message")
    await press(page, "button", "Save")
    await press(page, "button", "Copy YAML")
    await page
      .getByRole("dialog")
      .getByText(/level: warn\s+format: message|format: message\s+level: warn/)
      .waitFor()
  })

  it("lead from the overview to a failing sink, its repair and the replay of its dead letters", async () => {
    await ensureDeadLetters()
    const page = await app.open("/")
    await tabTo(page.getByRole("link", { name: "Sink webhook" }).first())
    await page.keyboard.press("Enter")
    await page.getByRole("region", { name: "Deliveries" }).getByText("HTTP 403").waitFor()
    await page.getByRole("link", { name: "transfers" }).waitFor()
    await assertUsable(page)
    await press(page, "link", "Edit")
    await fill(page, "URL", `${receiver.origin}/new`)
    await page.keyboard.press("Enter")
    await press(page, "link", "3 dead letters")
    await press(page, "button", /^Replay webhook/)
    await page.getByText("has finished: 3 delivered").waitFor()
    assert.lengthOf(
      receiver.requests.filter(({ path }) => path === "/new"),
      3,
    )
  })

  it("show what a rewind would do before they offer it", async () => {
    await ensureDeadLetters()
    const { effectiveFrom } = await stored("monitor", "transfers", "effectiveFrom { primary }")
    await put("Monitor", { id: "newer", network: "local", selector: { kind: "event", event: TRANSFER }, sinks: [] })
    const page = await app.open("/networks/local")
    await press(page, "button", "Preview a rewind")
    await fill(page, "Last block to keep", effectiveFrom.primary)
    await page.keyboard.press("Enter")
    await page.getByText("Monitor newer will also read blocks from before it took effect: 3 matches").waitFor()
    await assertUsable(page)
    await app.api('mutation { deleteMonitor(id: "newer") }')

    const { checkpoint } = await stored("network", "local", "checkpoint { cursor { primary } }")
    await fill(page, "Last block to keep", checkpoint.cursor.primary)
    await page.getByRole("button", { name: "Rewind", exact: true }).waitFor({ state: "detached" })
    await page.keyboard.press("Enter")
    await page.getByText("This retracts 0 matches").waitFor()
    await press(page.getByRole("dialog"), "button", "Rewind")
    await page.getByText("local is rewound").waitFor()
    await eventually(async () => assert.strictEqual((await stored("network", "local", "state")).state, "RUNNING"))
  })

  it("pause, recheck and edit a network", async () => {
    await ensureDeadLetters()
    const page = await app.open("/networks")
    await assertUsable(page)
    await press(page, "link", "local")
    await press(page, "button", "Recheck")
    await press(page, "button", "Start")
    await page.getByRole("region", { name: "Recheck" }).getByText("Done").waitFor()
    await press(page, "button", "Pause")
    await press(page.getByRole("alertdialog"), "button", "Pause")
    await page.getByText("To continue where it stopped, resume it.").waitFor()
    await assertUsable(page)
    await press(page, "button", "Resume")

    const { revision } = await stored("network", "local", "revision")
    await press(page, "link", "Edit")
    await press(page, "button", "Save")
    await heading(page, "local")
    assert.deepEqual(await stored("network", "local", "revision"), { revision })
    await press(page, "link", "Edit")
    await unfold(page, "Names, explorer")
    await press(page, "button", "Add to Names")
    await page.keyboard.insertText(`0x${"1".repeat(40)} `)
    await fill(page, "Names: value 1", "Treasury")
    await page.keyboard.press("Enter")
    await page.getByText("1 address").waitFor()
  })

  it("say why a sink gets nothing, and offer to discard only after a conflict", async () => {
    await ensureDeadLetters()
    await put("Monitor", { id: "transfers", network: "local", selector: { kind: "event", event: TRANSFER }, sinks: [] })
    const page = await app.open("/sinks/beeper")
    await press(page, "link", "Add a route")
    assert.isTrue(await page.getByRole("checkbox", { name: "beeper" }).isChecked())
    await page.goBack()
    await page.getByText("No monitor sends to this sink").waitFor()
    await press(page, "button", "Delete")
    const dialog = page.getByRole("alertdialog")
    assert.strictEqual(await dialog.getByRole("checkbox").count(), 0)
    await press(dialog, "button", "Delete")
    await dialog.getByText("3 dead letters").waitFor()
    await assertAccessible(page)
    await press(dialog, "checkbox", /^Discard them/)
    await press(dialog, "button", "Delete")
    await heading(page, "Sinks")
    await assertUsable(page)
    assert.isNull(await stored("sink", "beeper", "id"))
  })

  it("add a chat with a mention, and name the form that notifies", async () => {
    const page = await app.open("/new-sink?module=slack")
    await page.getByRole("textbox", { name: /^Channel/ }).waitFor()
    await fill(page, "URL", `${receiver.origin}/services/T1/B1/hook`)
    await fill(page, "Critical", "@channel")
    await press(page, "button", "Save")
    await page.getByText(/would notify nobody; write <!channel>/).waitFor()
    await assertUsable(page)
    await fill(page, "Critical", "<!channel>")
    await press(page, "button", "Save")
    await heading(page, "slack")
    assert.deepNestedInclude(await stored("sink", "slack", "config"), { "config.mention": { critical: "<!channel>" } })
  })

  it("check and test a destination, and name the silence that holds for it", async () => {
    receiver.always(respond(403))
    await put("Sink", { id: "chat", module: "slack", config: { url: `${receiver.origin}/revoked` } })
    await put("Silence", { id: "maintenance", match: {}, until: new Date(Date.now() + 3_600_000).toISOString() })
    const page = await app.open("/sinks/chat")
    await page.getByText(/silenced by maintenance \(ends in/).waitFor()
    await press(page, "button", "Check")
    await page.getByText(/^The check (failed|cannot tell)/).waitFor()
    await press(page, "button", "Send a test")
    await page.getByText("The test failed").waitFor()
    await assertAccessible(page)
  })

  it.each([
    ["kafka", "Topic", "topic"],
    ["amqp", "Routing key", "routing_key"],
    ["nats", "Subject", "subject"],
  ])("add %s with pasted certificates, and keep its secrets through an edit", async (module, label, key) => {
    const pem = await Effect.runPromise(Effect.scoped(makeCertificate))
    const page = await app.open(`/new-sink?module=${module}`)
    await press(page, "button", "Add to URLs")
    await page.keyboard.insertText(`writer:s3cret@${new URL(receiver.origin).host}`)
    await unfold(page, "More settings")
    await fill(page, label, "matches")
    await choose(page, "TLS: form", "Certificates")
    await fill(page, "Certificate", pem.cert)
    await fill(page, "Key", pem.key)
    await assertUsable(page)
    await press(page, "button", "Save")
    await heading(page, module)
    const before = await stored("sink", module, "revision state config")
    assert.deepInclude(before.config, { [key]: "matches", urls: ["***"] })
    assert.deepEqual([before.state, before.config.tls.key], ["RUNNING", "***"])

    await press(page, "link", "Edit")
    await press(page, "button", "Save")
    await heading(page, module)
    assert.deepEqual(await stored("sink", module, "revision state config"), before)
  })

  it("show a token only the controls that it may use", async () => {
    await ensureNetwork()
    await ensureWebhook()
    const controls = async (view: string, scope: "read" | "operate") => {
      const page = await app.open(view, scope)
      await page.locator("main :is(dl, table)").first().waitFor()
      return (await page.locator("main .button").allTextContents()).join(", ")
    }
    assert.strictEqual(await controls("/sinks", "read"), "")
    assert.strictEqual(await controls("/sinks/webhook", "read"), "Copy YAML")
    assert.strictEqual(await controls("/sinks/webhook", "operate"), "Check, Send a test, Pause, Copy YAML")
    assert.strictEqual(await controls("/networks/local", "read"), "Copy YAML, Pause the list")
    await heading(await app.open("/sinks/webhook/edit", "operate"), "Not allowed")
  })
})
