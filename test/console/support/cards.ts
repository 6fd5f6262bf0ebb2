import type { Locator, Page } from "playwright-core"
import { tabTo } from "./keyboard.ts"

/** The row of an address under Contracts. */
export const rowOf = (page: Page, name: string): Locator =>
  page.getByRole("row").filter({ has: page.getByRole("button", { name, exact: true }) })

/** The card below an open row. */
export const cardOf = (page: Page, name: string): Locator => page.getByRole("article", { name, exact: true })

/** Opens the row of an address by keyboard, and returns its card. */
export const openCard = async (page: Page, name: string): Promise<Locator> => {
  await tabTo(page.getByRole("button", { name, exact: true, expanded: false }))
  await page.keyboard.press("Enter")
  return cardOf(page, name)
}
