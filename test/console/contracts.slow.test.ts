import { Effect } from "effect"
import { assert, it } from "vitest"
import { TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { resourcesOf } from "../support/runtime.ts"
import { startProtocolChain } from "../support/setup.ts"
import { assertAccessible, assertFitsPhone, cardOf, openCard, press, useConsole } from "./support.ts"

let gold = ""

const app = useConsole(
  Effect.gen(function* () {
    const { url, protocol } = yield* startProtocolChain
    gold = protocol.gold
    const down = yield* startReceiver()
    down.always(respond(401))
    const networks = Object.entries({ local: url, refusing: down.origin }).map(([id, node]) => ({
      id,
      module: "evm-rpc",
      names: { [gold]: `Gold on ${id}` },
      config: { chain_id: 31_337, urls: [node], confirmations: 0, start: 1, abi_services: false },
    }))
    const selector = { kind: "event", address: gold, event: TRANSFER }
    const monitors = networks.map(({ id }) => ({ id, network: id, title: "Transfer", selector, sinks: [] }))
    return { tokens: true, resources: { networks, monitors } }
  }),
)

const coverageOn = async (network: string) => {
  const { contracts } = await app.api(`{ contracts(network: "${network}", search: "${gold}") {
    edges { node { coverage { error inspectedAt missingPresets { reason preset { name } } } } } } }`)
  return contracts.edges[0].node.coverage
}

const lacking = async (): Promise<Record<string, string>> =>
  Object.fromEntries((await coverageOn("local")).missingPresets.map(({ preset, reason }: any) => [preset.name, reason]))

it("compares one inspection with the monitors as they change", async () => {
  const resources = resourcesOf(app.runtime)
  const { inspectedAt } = await coverageOn("local")
  assert.include(await lacking(), { paused: "ABSENT", "large-transfer": "ABSENT" })
  const inspection = await app.run(resources.inspectAddress("local", `https://explorer.example/token/${gold}`))
  const large = await app.run(resources.generateMonitors(inspection, "large-transfer", { amount: "5" }))
  const put = (definition: object) => app.run(resources.putMonitor({ ...definition, sinks: [] }))
  for (const { definition } of [...large, ...inspection.suggestions.flatMap(({ monitors }) => monitors)])
    await put(definition)
  assert.deepEqual(await lacking(), { "large-mint": "ABSENT" })

  const firstOf = (name: string) =>
    inspection.suggestions.find(({ preset }) => preset.name === name)!.monitors[0]!.definition
  await put({ ...firstOf("paused"), enabled: false })
  for (const name of ["owner-changed", "proxy-upgraded"]) await app.run(resources.deleteMonitor(firstOf(name).id))
  await put({ ...firstOf("proxy-upgraded"), id: "renamed" })
  assert.deepEqual(await lacking(), { "large-mint": "ABSENT", paused: "DISABLED", "owner-changed": "PARTIAL" })
  assert.strictEqual((await coverageOn("local")).inspectedAt, inspectedAt)
  assert.isNull((await coverageOn("refusing")).missingPresets)
})

it("shows what an address lacks, or that this is unknown, and leads to its presets", async () => {
  const page = await app.open("/contracts")
  await (await openCard(page, "Gold on local")).getByText("large-mint").waitFor()
  await (await openCard(page, "Gold on refusing")).getByText("Unknown: it could not be inspected").waitFor()
  for (const opener of await page.getByRole("button", { name: /^0x/ }).all()) await opener.click()
  await page.getByText("None. It holds the code of the proxy").waitFor()
  await assertAccessible(page)
  await assertFitsPhone(page)
  await press(cardOf(page, "Gold on local"), "link", "Add to a watch")
  await page.waitForURL(new RegExp(`new-monitor.*address=${gold}`, "i"))
  const reader = await app.open("/contracts?network=refusing", "read")
  await reader.getByText("sign in with the scope operate").waitFor()
})

it("silences a contract that no watch has, on its network alone", async () => {
  const page = await app.open("/contracts?network=refusing", "operate")
  await press(page, "button", "Silence Gold on refusing")
  await page.getByRole("dialog").getByText("This selects 1 monitor now: refusing.").waitFor()
  await press(page.getByRole("dialog"), "button", "Silence")
  await page
    .getByRole("article")
    .getByText(/^Silenced until/)
    .waitFor()
})
