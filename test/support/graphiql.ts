/* Drives GraphiQL's page as a user does. */
import type { Page } from "playwright-core"

/** The button that starts an operation, and ends the one that runs. */
export const button = (page: Page, does: "Execute" | "Stop") =>
  page.locator(`.graphiql-execute-button[aria-label^="${does} query"]`)

/**
 * Opens a tab while nothing runs, and waits until its operation is what an execution would run: GraphiQL takes note of the
 * name of an editor's operation, and stores its text, a while after it has changed.
 */
export const openTab = async (page: Page, name: string) => {
  await button(page, "Execute").waitFor()
  await page.locator(".graphiql-tab-button", { hasText: name }).click()
  await page.locator(".graphiql-tab-active", { hasText: name }).waitFor()
  await page.waitForFunction(`localStorage.getItem("graphiql:query")?.includes(${JSON.stringify(name)})`)
}
export const execute = (page: Page) => button(page, "Execute").click()
export const stop = (page: Page) => button(page, "Stop").click()

/** Waits until the result pane, which holds non-breaking spaces, shows a text. */
export const shows = (page: Page, text: string) =>
  page.waitForFunction(
    `document.querySelector(".result-window")?.textContent.replaceAll("\\u00a0", " ").includes(${JSON.stringify(text)})`,
  )

/** Replaces the headers of the open tab, as a user who pastes them. */
export const enterHeaders = async (page: Page, headers: string) => {
  await page.getByRole("button", { name: "Headers" }).click()
  await page.locator(".graphiql-editor-tool .graphiql-editor:visible .view-lines").click()
  await page.keyboard.press("Control+A")
  await page.keyboard.press("Delete")
  // The editor closes the brace itself.
  await page.keyboard.insertText(headers.replace(/}$/, ""))
}

export const forgetButton = (page: Page) => page.getByRole("button", { name: "Forget the token" })

export const everythingStored = (page: Page) => page.evaluate<string>("JSON.stringify([localStorage, sessionStorage])")

/** Replaces the operation of the open tab. */
export const enterQuery = async (page: Page, query: string) => {
  await page.locator(".graphiql-query-editor .view-lines").first().click()
  await page.keyboard.press("Control+A")
  await page.keyboard.press("Delete")
  await page.keyboard.insertText(query)
  await page.waitForFunction(`localStorage.getItem("graphiql:query")?.includes(${JSON.stringify(query)})`)
}

/** Runs the open tab's query, and returns the HTTP status of the answer. */
export const statusOf = async (page: Page, operation: string) => {
  const answered = page.waitForResponse((response) => response.request().postData()?.includes(operation) === true)
  await execute(page)
  return (await answered).status()
}

export const showsSchema = async (page: Page) => {
  const button = page.getByRole("button", { name: "Show Documentation Explorer" })
  if (await button.isVisible()) await button.click()
  await page.locator(".graphiql-doc-explorer-type-name", { hasText: "Subscription" }).first().waitFor()
}
