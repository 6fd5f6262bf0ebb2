import assert from "node:assert/strict"
import { AxeBuilder } from "@axe-core/playwright"
import type { Page } from "playwright-core"

type Theme = "light" | "dark"

const WCAG_22_AA = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"]

/** Waits until nothing is loading. */
export const settled = async (page: Page): Promise<void> => {
  await page.locator("h1").first().waitFor()
  await page.locator(".loading").first().waitFor({ state: "detached" })
  await page.evaluate("document.fonts.ready.then(() => new Promise(requestAnimationFrame))")
}

/** Fails if axe finds a violation of WCAG 2.2 AA in either theme. */
export const assertAccessible = async (page: Page): Promise<void> => {
  await settled(page)
  const found: Array<string> = []
  for (const theme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme: theme })
    // The legacy mode opens no second page. The themes differ only in colours.
    const axe = new AxeBuilder({ page }).setLegacyMode().options({ resultTypes: ["violations"] })
    // React Aria's announcement of a busy button outlives the button by some seconds.
    axe.exclude("[data-live-announcer]")
    const rules = theme === "light" ? axe.withTags(WCAG_22_AA) : axe.withRules(["color-contrast", "link-in-text-block"])
    for (const { id, nodes } of (await rules.analyze()).violations)
      found.push(...nodes.map(({ html, failureSummary }) => `${theme}, ${id}: ${html}\n${failureSummary}`))
  }
  assert.deepEqual(found, [])
}

/** Runs `look` at another width or in another theme. */
const viewed = async <A>(page: Page, width: number, theme: Theme, look: () => Promise<A>): Promise<A> => {
  const before = page.viewportSize()!
  await page.setViewportSize({ width, height: width < 600 ? 844 : 900 })
  await page.emulateMedia({ colorScheme: theme })
  await settled(page)
  const result = await look()
  await page.setViewportSize(before)
  await page.emulateMedia({ colorScheme: "light" })
  return result
}

/** Fails if the page scrolls sideways on a phone. */
export const assertFitsPhone = (page: Page): Promise<void> =>
  viewed(page, 390, "light", async () => assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390))

/** Writes a PNG of the whole page. */
export const screenshot = async (
  page: Page,
  file: string,
  { width = 1440, theme = "light" }: { readonly width?: number; readonly theme?: Theme } = {},
): Promise<void> =>
  // To hide the caret, Playwright would add a style, which the CSP forbids.
  void (await viewed(page, width, theme, () => page.screenshot({ path: file, fullPage: true, caret: "initial" })))
