import type { Locator, Page } from "playwright-core"

type Role = Parameters<Page["getByRole"]>[0]

/** A page, or a part of it such as a row or a dialog. */
type Within = Page | Locator

/** A string is the whole accessible name. */
type Name = string | RegExp

const MAX_KEYS = 300

/** Runs in the page. The key that brings the focus nearer to an element; null if it is there. */
const keyTowards = (target: any): string | null => {
  const active = target.ownerDocument.activeElement
  if (active === target) return null
  const isBefore = (active.compareDocumentPosition(target) & target.DOCUMENT_POSITION_PRECEDING) !== 0
  // A group has one tab stop, and arrows move within it.
  const group = target.closest("[role=tablist], [role=radiogroup], [role=toolbar], [role=menu], [role=listbox]")
  const isSameRadio = target.type === "radio" && active.type === "radio" && active.name === target.name
  if (!isSameRadio && !group?.contains(active)) return isBefore ? "Shift+Tab" : "Tab"
  if (group?.matches("[role=menu], [role=listbox], [aria-orientation=vertical]"))
    return isBefore ? "ArrowUp" : "ArrowDown"
  return isBefore ? "ArrowLeft" : "ArrowRight"
}

/** Waits for a control, and presses Tab or Shift+Tab until it has the focus. */
export const tabTo = async (control: Locator): Promise<Locator> => {
  await control.and(control.page().locator(":not(:disabled, [data-pending])")).waitFor()
  for (let keys = 0; keys < MAX_KEYS; keys++) {
    const key = await control.evaluate(keyTowards)
    if (key === null) return control
    await control.page().keyboard.press(key)
  }
  throw new Error(`the keyboard does not reach ${String(control)}`)
}

/** Moves the focus to a control. */
export const reach = (within: Within, role: Role, name: Name): Promise<Locator> =>
  tabTo(within.getByRole(role, { name, exact: true }))

/** Presses a button, follows a link, or toggles a checkbox, radio button or switch. */
export const press = async (within: Within, role: Role, name: Name): Promise<void> => {
  const control = await reach(within, role, name)
  await control.page().keyboard.press(["checkbox", "radio", "switch"].includes(role) ? "Space" : "Enter")
}

/** Replaces the text of a field. */
export const fill = async (within: Within, label: Name, text: string): Promise<void> => {
  const page = "page" in within ? within.page() : within
  const fields = page.locator("input, textarea, [contenteditable]")
  await tabTo(within.getByLabel(label, { exact: true }).and(fields))
  await page.keyboard.press("ControlOrMeta+A")
  await (text === "" ? page.keyboard.press("Delete") : page.keyboard.insertText(text))
}

/** Chooses an option of a select, or of a combo box, into which it first types the option. */
export const choose = async (within: Within, label: Name, option: string): Promise<void> => {
  const control = await reach(within, "combobox", label)
  const page = control.page()
  if (await control.evaluate((element: any) => element.tagName === "SELECT")) {
    const wanted = control.getByRole("option", { name: option, exact: true })
    const steps = await wanted.evaluate((element: any) => element.index - element.closest("select").selectedIndex)
    for (let i = 0; i < Math.abs(steps); i++) await page.keyboard.press(steps > 0 ? "ArrowDown" : "ArrowUp")
    return
  }
  await page.keyboard.press("ControlOrMeta+A")
  await page.keyboard.type(option)
  const wanted = page.getByRole("listbox").getByRole("option", { name: option }).first()
  for (let keys = 0; keys < MAX_KEYS; keys++) {
    if ((await wanted.getAttribute("id")) === (await control.getAttribute("aria-activedescendant")))
      return page.keyboard.press("Enter")
    await page.keyboard.press("ArrowDown")
  }
  throw new Error(`the keyboard does not reach the option ${option}`)
}
