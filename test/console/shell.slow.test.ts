import { writeFile } from "node:fs/promises"
import { assert, describe, it } from "vitest"
import { assertAccessible, assertFitsPhone, choose, fill, press, tokenOf, useConsole } from "./support.ts"

describe("the console's shell", () => {
  const app = useConsole({ tokens: true })

  it("refuses a wrong token, opens the view with a right one, and signs out", async () => {
    const page = await app.open("/nowhere", null)
    await fill(page, "API token", "wrong")
    await press(page, "button", "Sign in")
    await page.getByText("The server does not accept this token.").waitFor()
    await assertAccessible(page)

    await fill(page, "API token", ` Bearer ${tokenOf("read")}\u200b`)
    await page.keyboard.press("Enter")
    await page.getByRole("heading", { name: "Not found" }).waitFor()
    assert.strictEqual(await page.getByRole("link", { name: "Audit log" }).count(), 0)
    assert.deepEqual(await app.context.cookies(), [])
    await assertAccessible(page)
    await assertFitsPhone(page)

    await choose(page, "Theme", "Dark theme")
    assert.strictEqual(await page.evaluate("document.documentElement.style.colorScheme"), "dark")
    await choose(page, "Theme", "System theme")
    await press(page, "button", "Sign out")
    await page.getByLabel("API token").waitFor()
  })

  it("takes GraphiQL's token along when it signs out, also from a window that is open", async () => {
    const page = await app.open("/")
    await page.evaluate(`localStorage.setItem("graphiql:authorization", "Bearer ${tokenOf("admin")}")`)
    const graphiql = await app.context.newPage()
    await graphiql.goto(new URL("graphql", page.url()).href)
    const forget = graphiql.getByRole("button", { name: "Forget the token" })
    await forget.waitFor()

    await Promise.all([graphiql.waitForEvent("load"), press(page, "button", "Sign out")])
    await graphiql.locator(".graphiql-execute-button").waitFor()
    assert.isFalse(await forget.isVisible())
    assert.notInclude(await graphiql.evaluate<string>("JSON.stringify(localStorage)"), tokenOf("admin"))
  })

  it("asks for a token again when its own is removed", async () => {
    const page = await app.open("/nowhere", "operate")
    await page.getByText("Connected", { exact: true }).waitFor()
    await writeFile(app.tokensFile, JSON.stringify([{ name: "admin", scope: "admin", token: tokenOf("admin") }]))
    await page.getByText("The server does not accept this token.").waitFor()
  })
})
