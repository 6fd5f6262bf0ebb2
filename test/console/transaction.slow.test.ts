import { text } from "node:stream/consumers"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { paths } from "../../server/console/app/shell/paths.ts"
import { THIEF } from "../../server/devnet/theft.ts"
import { withoutMethods } from "../support/rpc-proxy.ts"
import { assertAccessible, assertFitsPhone } from "./support/looks.ts"
import { theftScene } from "./support/theft.ts"

type Scene = Effect.Success<typeof theftScene>

const handleTheft = async ({ open, context, consoleUrl, link, hashes }: Scene) => {
  await context.grantPermissions(["clipboard-read", "clipboard-write"])
  const page = await open(link, "operate")
  await page.setViewportSize({ width: 390, height: 844 })
  const region = (name: string) => page.getByRole("region", { name })
  await assertAccessible(page)
  await page.getByRole("link", { name: "See what the transaction did" }).click()

  const changes = region("Who lost and gained").getByRole("listitem")
  assert.match(await changes.nth(0).innerText(), /^−465,000 Devnet Dollar\s+Reserve/)
  assert.match(await changes.nth(1).innerText(), /^\+465,000 Devnet Dollar\s+Sender/)
  await region("What was sent").getByText("withdraw(uint256)").waitFor()
  await region("Matches and deliveries").getByText("Delivered").waitFor()
  await region("What each monitor made of it").getByText("Matched", { exact: true }).nth(1).waitFor()
  await assertAccessible(page)
  await assertFitsPhone(page)
  await changes.nth(1).getByRole("button", { name: "Copy" }).click()
  await page.getByText("Copied.").waitFor()
  assert.strictEqual(await page.evaluate("navigator.clipboard.readText()"), THIEF)

  await changes.getByRole("link", { name: THIEF }).click()
  await page.getByText(/100,000 DEVD from/).waitFor()
  await page.getByText("The chain may have more").waitFor()
  await assertAccessible(page)
  await page.getByRole("button", { name: "Download" }).click()
  const [file] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save CSV" }).click(),
  ])
  const csv = await text(await file.createReadStream())
  assert.include(csv, hashes.theft)
  assert.match(csv, /,event\.[\w.]+,amount,asset,asset_address\r\n/)
  assert.match(csv, /,100000,DEVD,0x[\da-fA-F]{40}\r\n/)

  await page.goBack()
  await region("Matches and deliveries").getByRole("link", { name: "is leaving" }).click()
  await page.getByRole("button", { name: "Acknowledge" }).click()
  await page.getByRole("dialog").waitFor()
  await assertAccessible(page)
  await page.getByRole("dialog").getByRole("button", { name: "Acknowledge" }).click()
  await page.getByText("Acknowledged by operate").waitFor()

  await page.getByRole("link", { name: "Silence", exact: true }).click()
  await page.getByRole("button", { name: "Silence", exact: true }).click()
  await page.getByText("Silenced until").waitFor()
  await page.goto(`${consoleUrl}#${link}`)
  await page.getByText("This alert is still open").waitFor()
  await page.getByText("Silenced for slack").waitFor()
  await assertAccessible(page)
  await page.close()
}

const seeOthers = async ({ open, node, hashes }: Scene) => {
  const shows = async (hash: string, scope: "read" | "operate", ...texts: ReadonlyArray<string>) => {
    const page = await open(paths.transaction("devnet", hash), scope)
    for (const one of texts) await page.getByText(one).first().waitFor()
    await assertFitsPhone(page)
    await page.close()
  }
  await shows(hashes.reverted, "operate", "It reverted", '"not the owner"')
  await shows(hashes.unknown, "operate", "No node of the network knows", "No stored match")
  await shows(hashes.theft, "read", "Only its matches are shown", "Delivered")
  node.intercept = withoutMethods(/^(debug|trace)_/)
  await shows(hashes.fake, "operate", "Unverified token", '"<b>DEVD</b>"', "Coins that contracts sent are not shown")
  node.intercept = withoutMethods(/./)
  await shows(hashes.theft, "operate", "This could not be read", "Delivered")
}

it.live("leads on a phone from Slack's link to what left, where it went and what else that address did", () =>
  Effect.gen(function* () {
    const scene = yield* theftScene
    yield* Effect.promise(() => handleTheft(scene))
    yield* Effect.promise(() => seeOthers(scene))
    assert.deepEqual(scene.takeTroubles(), [])
  }),
)
