import { Effect } from "effect"
import type { Address } from "viem"
import { assert, beforeAll, expect, it } from "vitest"
import { addressOf } from "../../server/devnet/simulated/transfer.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { acceptingPlugin } from "../support/routing.ts"
import { StandardContracts } from "../support/standard-contracts.ts"
import { waitFor, waitUntilAsync } from "../support/wait.ts"
import { assertAccessible, assertFitsPhone, cardOf, fill, openCard, press, rowOf, useConsole } from "./support.ts"

const PATIENT = { timeout: 60_000, interval: 200 }
const PUT = "mutation ($input: WatchInput!) { putWatch(input: $input) { id } }"

/** Two tokens with one owner. */
const tokens: Array<Address> = []
let pause: (token: Address) => Promise<unknown>

const app = useConsole(
  Effect.gen(function* () {
    const node = yield* anvil()
    const contracts = new StandardContracts(node)
    for (let i = 0; i < 2; i++) tokens.push(yield* Effect.promise(() => contracts.token()))
    pause = (token) => contracts.send(token, "pause()")
    const down = yield* startReceiver()
    down.always(respond(401))
    const networks = Object.entries({ local: node.url, refusing: down.origin }).map(([id, url]) => ({
      id,
      module: "evm-rpc",
      config: { chain_id: 31_337, url, confirmations: 0, poll_interval_ms: 200, abi_services: false },
    }))
    const addresses = [
      { network: "local", address: tokens[0]!, name: "Gold" },
      { network: "local", address: tokens[1]!.toLowerCase(), name: "Silver" },
      { network: "refusing", address: addressOf(7), name: "Unreachable" },
    ]
    return {
      tokens: true,
      plugins: [acceptingPlugin("chat", true)],
      resources: {
        networks,
        sinks: [{ id: "chat", module: "chat", config: {} }],
        routes: [{ id: "all", match: {}, sinks: ["chat"] }],
        watches: [{ id: "protocol", addresses, presets: { "supply-changed": false } }],
      },
    }
  }),
)

const stored = async () =>
  (await app.api(`{ watch(id: "protocol") { id presets addresses { network address name presets } } }`)).watch

const monitorsOf = async (name: string): Promise<Array<any>> => {
  const { watch } = await app.api(`{ watch(id: "protocol") { addresses { name monitors { id predicate } } } }`)
  return watch.addresses.find((one: any) => one.name === name).monitors
}

const idsOf = async (name: string): Promise<Array<string>> => (await monitorsOf(name)).map(({ id }) => id)

const selected = async (match: object): Promise<Array<string>> => {
  const query = "query ($match: MatcherInput) { searchMonitors(match: $match) { edges { node { id } } } }"
  return (await app.api(query, { match })).searchMonitors.edges.map(({ node }: any) => node.id)
}

beforeAll(async () => {
  for (const name of ["Gold", "Silver"]) {
    const ids = Effect.promise(() => idsOf(name))
    await app.run(waitFor(`${name} is derived`, ids, (found) => found.join().includes("paused")))
  }
})

it("selects the monitors of a shared owner only with the owner, or with all that it owns", async () => {
  const [gold, silver] = [await idsOf("Gold"), await idsOf("Silver")]
  const shared = gold.filter((id) => silver.includes(id))
  assert.isNotEmpty(shared)
  assert.sameMembers(
    await selected({ addresses: [`eth:${tokens[0]}`] }),
    gold.filter((id) => !shared.includes(id)),
  )
  assert.sameMembers(await selected({ addresses: [ACCOUNT] }), shared)
  for (const match of [{ addresses: tokens }, { watches: ["protocol"] }])
    assert.sameMembers(await selected(match), [...new Set([...gold, ...silver])])
})

it("shows the firing contract first, one that cannot be inspected, and no control to a reader", async () => {
  const page = await app.open("/contracts", "read")
  await rowOf(page, "Unreachable").getByText("Has a problem").waitFor()
  await (await openCard(page, "Unreachable")).getByText("It cannot be inspected").waitFor()
  const first = () => page.getByRole("table").getByRole("button").first().innerText()
  assert.strictEqual(await first(), "Gold")
  await page.getByText(/^3 addresses in watches, and \d+ others? that monitors name/).waitFor()
  assert.strictEqual(await page.getByRole("button", { name: /^(Tune|Silence|Remove|Copy YAML)/ }).count(), 0)
  await pause(tokens[1]!)
  await expect.poll(first, PATIENT).toBe("Silver")
  await rowOf(page, "Silver")
    .getByText(/^Firing for/)
    .waitFor()
})

it("tunes one contract and the whole watch, and overwrites no other edit", async () => {
  const page = await app.open("/contracts")
  await (await openCard(page, "Gold")).getByText("In the watch protocol").waitFor()
  await assertAccessible(page)
  await assertFitsPhone(page)
  const dialog = page.getByRole("dialog")
  const funds = dialog.getByRole("group", { name: "Funds leaving" })

  await press(page, "button", "Tune the watch protocol")
  await fill(funds, "Percent", "35")
  await page.keyboard.press("Enter")
  await page.getByText("Funds leaving: percent 35").waitFor()
  assert.deepEqual((await stored()).presets, { "supply-changed": false, "funds-leaving": { percent: 35 } })

  await press(page, "button", "Tune Gold")
  await fill(funds, "Percent", "45")
  const other = { ...(await stored()), presets: { "supply-changed": false, "funds-leaving": { percent: 36 } } }
  await app.api(PUT, { input: other })
  await page.keyboard.press("Enter")
  await press(dialog, "button", "Load the newer definition")
  assert.deepEqual(await stored(), other)
  await funds.getByPlaceholder("36").waitFor()
  await fill(funds, "Percent", "45")
  await press(dialog, "checkbox", /^Paused/)
  await press(dialog, "checkbox", /^Supply changed/)
  await assertAccessible(page)
  await assertFitsPhone(page)
  await press(dialog, "button", "Save")
  await cardOf(page, "Gold").getByText("Paused: off").waitFor()
  const [gold, ...others] = other.addresses
  const presets = { paused: false, "funds-leaving": { percent: 45 }, "supply-changed": true }
  assert.deepEqual(await stored(), { ...other, addresses: [{ ...gold, presets }, ...others] })
  await expect.poll(async () => (await idsOf("Gold")).join(), PATIENT).toContain("supply-changed")
  assert.notInclude((await idsOf("Gold")).join(), "paused")

  await press(page, "button", "Tune Gold")
  await press(dialog, "checkbox", /^Paused/)
  await fill(funds, "Percent", "150")
  await press(dialog, "button", "Save")
  await funds.getByText("'150' is not from 0.0001 to 100").waitFor()
  await fill(funds, "Percent", "45")
  await press(dialog, "button", "Save")
  await dialog.waitFor({ state: "hidden" })
  assert.deepEqual((await stored()).addresses[0].presets, { "funds-leaving": { percent: 45 }, "supply-changed": true })
})

it("silences a contract for tomorrow, also its monitors that are derived later", async () => {
  // The silence must not begin during the test.
  await waitUntilAsync(
    "midnight is two minutes away or more",
    () => new Date(Date.now() + 120_000).getDay() === new Date().getDay(),
  )
  const page = await app.open("/contracts", "operate")
  await press(await openCard(page, "Silver"), "button", "Silence Silver")
  await press(page.getByRole("dialog"), "radio", "Tomorrow")
  await assertAccessible(page)
  await press(page.getByRole("dialog"), "button", "Silence")
  await cardOf(page, "Silver")
    .getByText(/^Silenced from .*00:00.* until .*00:00/)
    .waitFor()
  const read = async () => (await app.api("{ silences { id from until match { addresses networks } } }")).silences
  const [planned] = await read()
  assert.deepEqual(planned.match, { addresses: [tokens[1]], networks: ["local"] })
  const silenced = async (): Promise<Array<string>> =>
    (await app.api("{ monitors { id silences { id: silence } } }")).monitors.flatMap((one: any) =>
      one.silences[0] ? one.id : [],
    )
  assert.isEmpty(await silenced())

  const editor = await app.open(`/silences/${planned.id}/edit`, "operate")
  await fill(editor, "Comment", "Upgrade")
  await press(editor, "button", "Save")
  await editor.getByRole("row", { name: /Upgrade/ }).waitFor()
  assert.deepEqual(await read(), [planned])
  await press(editor, "link", /^Extend or edit/)
  await press(editor, "radio", "Now")
  await press(editor, "button", "Save")
  await expect.poll(async () => (await silenced()).join(), PATIENT).toContain("paused")

  const before = await stored()
  const addresses = before.addresses.with(1, { ...before.addresses[1], presets: { "supply-changed": true } })
  await app.api(PUT, { input: { ...before, addresses } })
  await expect.poll(async () => (await silenced()).join(), PATIENT).toContain("supply-changed")
  const gold = await idsOf("Gold")
  assert.sameMembers(
    await silenced(),
    (await idsOf("Silver")).filter((id) => !gold.includes(id)),
  )
})

it("leads from a derived monitor to its contract, and removes that", async () => {
  const id = (await idsOf("Silver")).find((one) => one.includes("paused"))!
  const editor = await app.open(`/monitors/${id}/edit`)
  await editor.getByText("This monitor belongs to the watch protocol").waitFor()
  const page = await app.open(`/monitors/${id}`)
  await page.getByText("This monitor belongs to the watch protocol").waitFor()
  for (const role of ["link", "button"] as const)
    assert.strictEqual(await page.getByRole(role, { name: /^(Edit|Disable|Delete)$/ }).count(), 0)
  await assertAccessible(page)
  await press(page, "link", "Open its contract")
  await page.getByText("1 address", { exact: true }).waitFor()
  const before = await stored()
  await press(page, "button", "Remove Silver")
  await press(page.getByRole("alertdialog"), "button", "Remove")
  await page.getByText("No address passes this filter").waitFor()
  assert.deepEqual(await stored(), { ...before, addresses: before.addresses.toSpliced(1, 1) })
  assert.isNull((await app.api(`{ monitor(id: "${id}") { id } }`)).monitor)
})
