import { Effect } from "effect"
import type { Page } from "playwright-core"
import { assert, beforeAll, expect, it } from "vitest"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { deployAave } from "../support/protocols/aave.ts"
import { Deployer, startSourcify, USERS } from "../support/protocols/deployer.ts"
import { acceptingPlugin } from "../support/routing.ts"
import { waitFor } from "../support/wait.ts"
import { assertAccessible, assertFitsPhone, cardOf, openCard, rowOf, useConsole } from "./support.ts"

const PATIENT = { timeout: 90_000, interval: 200 }

let aave: Awaited<ReturnType<typeof deployAave>>
let mine: () => Promise<unknown>
let implementation: string

/** Aave v3, in which the implementation of the pool is not verified, and a Safe that was sent a token with markup in its symbol. */
const app = useConsole(
  Effect.gen(function* () {
    const node = yield* anvil()
    const deployer = new Deployer(node)
    const { contracts } = deployer
    mine = () => node.client.mine({ blocks: 2, interval: 31 })
    const safe = yield* Effect.promise(async () => {
      aave = await deployAave(deployer)
      const slot = "0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc"
      implementation = await contracts.addressIn(aave.pool.address, slot)
      for (const address of deployer.abis.keys())
        if (address.toLowerCase() === implementation.toLowerCase()) deployer.abis.delete(address)
      const [treasury, gift] = [await contracts.safe("1.4.1"), await contracts.token("<b>X</b>")]
      await contracts.send(gift, "mint(address,uint256)", treasury, 10n ** 15n)
      await contracts.transact({ to: treasury, value: 12_345n * 10n ** 15n })
      await aave.provider.send("transferOwnership", treasury)
      await mine()
      return treasury
    })
    const services = { sourcify_url: yield* startSourcify(deployer) }
    const config = { chain_id: 31_337, url: node.url, confirmations: 0, poll_interval_ms: 200, abi_services: services }
    const addresses = [
      ...Object.entries(aave.watched).map(([name, { address }]) => ({ network: "local", address, name })),
      {
        network: "local",
        address: safe,
        name: "Treasury",
        presets: { "funds-leaving": { percent: 12.5 }, "safe-executed": false },
      },
    ]
    return {
      tokens: true,
      plugins: [acceptingPlugin("chat", true)],
      resources: {
        networks: [{ id: "local", module: "evm-rpc", config }],
        sinks: [{ id: "chat", module: "chat", config: {} }],
        routes: [{ id: "all", match: {}, sinks: ["chat"] }],
        watches: [{ id: "aave", addresses }],
      },
    }
  }),
)

const partOf = (page: Page, name: string, part: string) =>
  cardOf(page, name)
    .getByRole("region", { name: part })
    .innerText()
    .then((text) => text.replaceAll("\u00A0", " "))

beforeAll(async () => {
  // Blocks that are mined while an address waits for its inspection would be too many to sample.
  const watch = Effect.promise(() => app.api('{ watch(id: "aave") { addresses { inspectedAt } } }'))
  await app.run(
    waitFor("all are inspected", watch, (data) => data.watch.addresses.every((one: any) => one.inspectedAt)),
  )
  const read = Effect.promise(async () => {
    await mine()
    const { contracts } = await app.api('{ contracts(watch: "aave") { edges { node { holdings { balance } } } } }')
    return contracts.edges.map(({ node }: any) => node.holdings) as Array<Array<{ balance: string | null }>>
  })
  const isRead = (all: Effect.Success<typeof read>) =>
    all.every((own) => own.length > 0 && own.every(({ balance }) => balance !== null))
  await app.run(waitFor("every balance is read", read, isRead))
})

it("tells a reader what each contract holds, who controls it, and what would be missed", async () => {
  const page = await app.open("/contracts?watch=aave", "read")
  assert.match(
    await rowOf(page, "Treasury").innerText(),
    /A Safe 1\.4\.1[^]*12\.345 ETH and 1 more[^]*One key, no delay/,
  )
  assert.include(await rowOf(page, "Pool").innerText(), "No controller was found")
  for (const name of [...Object.keys(aave.watched), "Treasury"].toSorted()) await openCard(page, name)
  assert.match(
    await partOf(page, "aUSDC", "Holdings"),
    /2,100,000 USDC[^]*Warns at a fall of 20 % within 1 h\. Pages at a loss of 20 % of the total/,
  )
  assert.match(
    await partOf(page, "Treasury", "Holdings"),
    /12\.345 ETH[^]*\nPages at a fall of 12\.5 % within 1 h\.[^]*Unverified token[^]*never pages/,
  )
  assert.include(await partOf(page, "ACL manager", "Holdings"), "Nothing that was found")

  assert.match(await partOf(page, "Provider", "Control"), /Its owner is the Safe Treasury\s+0x\w{40}[^]*which needs/)
  assert.include(await partOf(page, "ACL manager", "Control"), ACCOUNT)
  assert.match(await partOf(page, "Provider", "Control"), new RegExp(`The owner of the Safe \\S+ is\\s+${ACCOUNT}`))
  assert.include(await partOf(page, "Pool", "Control"), "No controller was found")
  assert.include((await partOf(page, "Pool", "Implementation")).toLowerCase(), implementation.toLowerCase())

  const concerns = {
    Pool: "--abi",
    "ACL manager": "another role",
    aUSDC: "freezes",
    Treasury: "leaves out the preset safe-executed",
  }
  const ofProvider = await partOf(page, "Provider", "Blind spots")
  for (const [name, text] of Object.entries(concerns)) {
    assert.include(await partOf(page, name, "Blind spots"), text)
    assert.notInclude(ofProvider, text)
  }
  assert.strictEqual(await page.getByText("Unless the address is in a watch").count(), 0)
  assert.strictEqual(await page.getByText("NFTs, and funds that it has lent").count(), 1)

  const monitors = await cardOf(page, "ACL manager").locator(".contract-monitors a").allTextContents()
  await cardOf(page, "ACL manager").getByRole("link", { name: "Role changed on ACL manager" }).waitFor()
  assert.strictEqual(monitors.at(-1), "ETH is leaving ACL manager")
  assert.strictEqual(await page.locator("article b").count(), 0)
  await assertAccessible(page)
  await assertFitsPhone(page)
})

it("shows what is watched and the largest holdings in the overview, as the monitors read them", async () => {
  const page = await app.open("/", "read")
  assert.match(
    await page.getByRole("region", { name: "Watched" }).innerText(),
    /8 addresses on local[^]*No controller was found for \d/,
  )
  const largest = () =>
    page.getByRole("region", { name: "Largest holdings" }).locator(".holding-balance a").allInnerTexts()
  assert.deepEqual(await largest(), ["1,080 WETH", "2,100,000 USDC", "12.345 ETH", "1,000,000,000 tokens"])
  await assertAccessible(page)
  await assertFitsPhone(page)

  await aave.supply(USERS[0], aave.usdc, 5_000_000)
  await expect.poll(() => mine().then(largest), PATIENT).toContain("7,100,000 USDC")
  assert.strictEqual((await largest())[0], "7,100,000 USDC")
})
