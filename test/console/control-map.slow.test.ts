import type { Locator, Page } from "playwright-core"
import { assert, beforeAll, it } from "vitest"
import { addressOf } from "../../server/devnet/simulated/transfer.ts"
import { ACCOUNT } from "../support/anvil.ts"
import { assertAccessible, assertFitsPhone, cardOf, fill, press, rowOf, useConsole } from "./support.ts"
import { ALICE, allInspected, controlOptions, HOSTILE, MINTERS, PAUSER } from "./support/control.ts"

const app = useConsole(controlOptions)

beforeAll(() => app.run(allInspected(app)))

const SHOWN_HOSTILE = HOSTILE.replace("\u202E", "")

const pictureOf = (page: Page) => page.getByRole("img", { name: "The map of control" })

const boxOf = (page: Page, title: string) =>
  pictureOf(page)
    .locator(".map-box")
    .filter({ has: page.getByText(title, { exact: true }) })

const entryOf = (page: Page, name: string) =>
  page.getByRole("row").filter({ has: page.getByRole("link", { name, exact: true }) })

const verdictsIn = async (row: Locator) => {
  await row.waitFor()
  return row.locator(".status").allInnerTexts()
}

it("tells on its first screen which key could take the vault, and loads its layout only there", async () => {
  const page = await app.open("/contracts?watch=protocol", "read")
  const hasMap = () =>
    page.evaluate<boolean>(`performance.getEntriesByType("resource").some(({ name }) => name.includes("/map-"))`)
  assert.match(
    await rowOf(page, "Vault").innerText(),
    /One key, no delay\s+\(Deployer\)\s+2 signers, after 2 d\s+\(Treasury\)/,
  )
  await assertAccessible(page)
  await assertFitsPhone(page)
  assert.isFalse(await hasMap())

  await press(page, "link", "Map of control")
  assert.match(await boxOf(page, "Deployer").innerText(), /Can act alone, no delay/)
  assert.isTrue(await hasMap())
  assert.match(await boxOf(page, "Treasury").innerText(), /needs 2 of 3 owners/)
  assert.match(await boxOf(page, "Feed").innerText(), /No controller was found/)
  await pictureOf(page).getByText("delays calls by 2 d").waitFor()
  assert.strictEqual(await pictureOf(page).locator("svg > path[data-tone=bad]").count(), 3)
  assert.deepEqual(await verdictsIn(entryOf(page, "Oracle")), ["2 signers, after 2 d"])
  await assertAccessible(page)
  await assertFitsPhone(page)
  const key = entryOf(page, "Vault").getByText("through the Safe, then the ProxyAdmin").locator("..")
  assert.include(await key.innerText(), ACCOUNT)
  for (const viewport of [
    { width: 1280, height: 720 },
    { width: 390, height: 660 },
  ]) {
    await page.setViewportSize(viewport)
    const { y, height } = (await key.boundingBox())!
    assert.isBelow(y + height, viewport.height)
  }

  await press(entryOf(page, "Vault"), "link", "Vault")
  await cardOf(page, "Vault").getByText("In the watch protocol").waitFor()
})

it("shows no contract as safer than it is, and names as text", async () => {
  const page = await app.open("/contracts?map=doubts", "read")
  const expected = {
    [SHOWN_HOSTILE]: ["One key, no delay"],
    Cycle: ["No controller was found"],
    // One key is an owner, and also commands a second owner.
    Nested: ["One key, no delay", "2 signers, no delay"],
    Managed: ["One key, unknown delay"],
    Delayed: ["One key, after 24 h", "2 signers, after 2 d"],
    // The owner of a Delay module can remove its cooldown.
    Undelayed: ["One key, no delay", "One key, after 24 h"],
    Voted: ["A vote, after 2 d or more"],
    Opaque: ["Unknown, after 2 d or more"],
    Unset: ["Anybody, no delay"],
  }
  for (const [name, verdicts] of Object.entries(expected)) {
    assert.deepEqual(await verdictsIn(entryOf(page, name)), verdicts, name)
    assert.includeMembers(await boxOf(page, name).locator("span").allInnerTexts(), verdicts, name)
  }
  assert.include(await entryOf(page, "Nested").innerText(), ALICE)
  for (const view of [page, await app.open("/contracts?watch=doubts")]) {
    await view.getByText(SHOWN_HOSTILE).first().waitFor()
    assert.strictEqual(await view.locator("main :is(img, b)").count(), 0)
    assert.notInclude(await view.locator("main").innerText(), "\u202E")
    await assertAccessible(view)
    await assertFitsPhone(view)
  }
})

it("stays usable with 300 addresses, among them controllers that all own each other", async () => {
  const page = await app.open("/contracts?map=fleet", "read")
  await page.getByText("One key can act on Pool 201 and 97 more with no known delay").waitFor()
  await page.getByText("The picture leaves out 85").waitFor()
  await pictureOf(page).getByText("and 199 more, controlled alike").waitFor()
  assert.isAtMost(await pictureOf(page).locator(".map-box").count(), 40)
  assert.strictEqual(await page.getByRole("table").locator("td:first-child a").count(), 300)
  assert.deepEqual(await verdictsIn(entryOf(page, "Pool 300")), ["Control is unknown"])
  await assertAccessible(page)
  await assertFitsPhone(page)

  await fill(page, "Search", "pool 299")
  assert.match(await boxOf(page, "Pool 299").innerText(), /2 signers, no delay/)
  assert.strictEqual(await pictureOf(page).locator(".map-box").count(), 21)
  await fill(page, "Search", (1000 + 298).toString(16).padStart(8, "0"))
  assert.match(await boxOf(page, "Pool 298").innerText(), /One key, no delay/)
})

it("opens a map of 16 addresses fitted, and enlarges it on request", async () => {
  const page = await app.open("/contracts?map=markets", "read")
  const hiddenPixels = () =>
    pictureOf(page).evaluate((frame) => frame.scrollWidth - frame.clientWidth + frame.scrollHeight - frame.clientHeight)
  await page.setViewportSize({ width: 1280, height: 720 })
  assert.strictEqual(await hiddenPixels(), 0)
  assert.isBelow((await pictureOf(page).boundingBox())!.height, 720)
  await press(page, "button", "Full size")
  assert.closeTo((await boxOf(page, "Market 16").boundingBox())!.width, 200, 1)
  await assertFitsPhone(page)
})

it("draws a contract without a controller among the contracts, and every box at full size on a phone", async () => {
  const page = await app.open("/contracts?map=protocol", "read")
  const placeOf = async (title: string) => (await boxOf(page, title).first().boundingBox())!
  assert.closeTo((await placeOf("Feed")).x, (await placeOf("Vault")).x, 1)
  assert.isAbove((await placeOf("Feed")).x, (await placeOf("Deployer")).x)
  const titles = async () => new Set(await pictureOf(page).locator("strong").allInnerTexts())
  const wide = await titles()
  await page.setViewportSize({ width: 390, height: 720 })
  await page.getByText("Each address stands above its controllers.").waitFor()
  assert.deepEqual(await titles(), wide)
  for (const title of wide) assert.isAbove((await placeOf(title)).width, 200, title)
  await assertAccessible(page)
})

it("folds the controls that precede the contracts on a phone", async () => {
  const page = await app.open("/contracts")
  await page.setViewportSize({ width: 390, height: 720 })
  for (const [fold, control] of [
    ["Manage", page.getByRole("button", { name: /^Silence the watch/ })],
    ["Filters", page.getByRole("combobox", { name: "Network" })],
  ] as const) {
    const opener = page.getByRole("button", { name: fold }).first()
    await opener.waitFor()
    assert.strictEqual(await control.count(), 0)
    await opener.click()
    await control.waitFor()
  }
})

it("leads with a holder that was not inspected, names its role, and says calmly that others may exist", async () => {
  for (const [view, find] of [
    ["map", entryOf],
    ["watch", rowOf],
  ] as const) {
    const page = await app.open(`/contracts?${view}=markets`, "read")
    assert.deepEqual(await verdictsIn(find(page, "Market 1")), ["One holder, no delay", "2 signers, after 2 d"])
    assert.match(await find(page, "Market 1").innerText(), /pending owner[^]*Other controllers may exist/)
    assert.deepEqual(await verdictsIn(find(page, "Market 10")), ["2 signers, after 2 d"])
    assert.notMatch(await page.locator("main").innerText(), /Maybe others|somebody unknown/)
  }
})

it("stays short with a thousand role holders, shows the rare role at once, and finds every holder", async () => {
  const last = addressOf(MINTERS.at(-1)!)
  for (const view of ["watch=token", `map=token&search=${last}`]) {
    const page = await app.open(`/contracts?${view}`, "read")
    await page
      .locator("p:visible", { hasText: addressOf(PAUSER) })
      .getByText("PAUSER_ROLE")
      .waitFor()
    assert.isBelow(await page.locator("main *").count(), 1000)
    await assertAccessible(page)
    await assertFitsPhone(page)
    if (view !== "watch=token") assert.include(await boxOf(page, "1,000 known holders").innerText(), "Can act alone")
    await page
      .getByRole("button", { name: /^Show \d+ more$/ })
      .last()
      .click()
    await page.locator("p:visible", { hasText: last }).getByText("MINTER_ROLE").waitFor()
  }
})

it("opens the card for links to one address, and says that a watch does not exist", async () => {
  const { contracts } = await app.api('{ contracts(search: "Oracle") { nodes { address } } }')
  for (const search of [`network=local&search=${contracts.nodes[0].address}`, "search=Oracle"])
    await cardOf(await app.open(`/contracts?${search}`, "read"), "Oracle").waitFor()
  await (await app.open("/contracts?map=missing", "read")).getByText("There is nothing to map").waitFor()
})
