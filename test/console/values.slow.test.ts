import { Effect } from "effect"
import { assert, describe, it } from "vitest"
import { paths } from "../../server/console/app/shell/paths.ts"
import { assertAccessible, assertFitsPhone, fill, press, useConsole } from "./support.ts"
import { vaultResources, vaultStored } from "./support/vault.ts"

describe("the console", () => {
  const app = useConsole(Effect.map(vaultResources, (resources) => ({ resources })))

  it("plots a monitor's values with its alerts, for keys and fingers", async () => {
    await app.run(vaultStored)
    const page = await app.open(paths.monitor("vault"))
    await page.getByText("Lowest 70,000.000001 USDC, highest 1,140,000 USDC. The line has 1 gap").waitFor()
    await page.getByText("1 alert", { exact: true }).waitFor()
    const plot = page.getByRole("slider", { name: "Samples of assets" })
    const reads = (text: string) => plot.and(page.locator(`[aria-valuetext*="${text}"]`)).waitFor()
    await plot.press("Home")
    await plot.press("ArrowRight")
    await reads("904,000 USDC")
    const { x, y, width, height } = (await plot.boundingBox())!
    await plot.dispatchEvent("pointerdown", { pointerType: "touch", clientX: x + 0.69 * width, clientY: y + height })
    await reads("in an alert")
    await assertAccessible(page)
    await assertFitsPhone(page)
    await page.getByLabel("Member", { exact: true }).selectOption({ label: "Reserve" })
    await page.getByText("Lowest 902,000 USDC").waitFor()
    assert.strictEqual(await page.getByText("1 alert", { exact: true }).count(), 0)
  })

  it("plots a backtest between blocks or dates", async () => {
    const page = await app.open(paths.editMonitor("vault"))
    await page.getByLabel("Period", { exact: true }).selectOption("blocks")
    await press(page, "button", "Run a backtest")
    await page.getByText("Enter the number of a block.").waitFor()
    await fill(page, "First block", "75")
    await fill(page, "Last block", "90")
    await page.keyboard.press("Enter")
    await page.getByText("2 matches in blocks 75 to 90.").waitFor()
    await page.getByText("Lowest 70,000.000001 USDC, highest 1,080,000 USDC.").waitFor()
    await page.getByText("1 alert", { exact: true }).waitFor()
    await page.getByLabel("Period", { exact: true }).selectOption("dates")
    await press(page, "button", "Run a backtest")
    await page.getByText("2 matches in blocks 0 to 120.").waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)
  })
})
