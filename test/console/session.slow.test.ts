import { Effect, Redacted } from "effect"
import type { Page } from "playwright-core"
import { assert, beforeEach, describe, it, onTestFinished } from "vitest"
import { serveFake } from "../server/serve-fake.ts"
import {
  enterHeaders,
  everythingStored,
  execute,
  forgetButton,
  openTab,
  showsSchema,
  statusOf,
} from "../support/graphiql.ts"
import { PATH, HOSTS, serve, startScripted, TOKEN } from "../server/mount/hosts.ts"
import { launchCachingBrowser } from "../support/browser.ts"
import { waitUntilAsync } from "../support/wait.ts"
import { assertAccessible, fill, press, tokenOf, useConsole } from "./support.ts"

const app = useConsole({ tokens: true })

const ADMIN = tokenOf("admin")
const WRONG_LINK = "The server does not accept the link's token."

const open = async (url: string) => {
  const page = await app.context.newPage()
  page.setDefaultTimeout(90_000)
  await page.goto(url)
  return page
}

beforeEach(async () => {
  const page = await open(`${app.consoleUrl}healthz`)
  await page.evaluate("localStorage.clear()")
  await page.close()
})

const isSignedIn = (page: Page, name = "admin") => page.getByText(`Signed in as ${name}`).waitFor()
const asksForToken = (page: Page) => page.getByLabel("API token").waitFor()

const signIn = async (page: Page, token = ADMIN) => {
  await fill(page, "API token", token)
  await press(page, "button", "Sign in")
  await page.getByRole("button", { name: "Sign out" }).waitFor()
  return page
}

const enterToken = async (page: Page, token = ADMIN) => {
  await enterHeaders(page, `{ "authorization": "Bearer ${token}"}`)
  await forgetButton(page).waitFor()
  return page
}

const statusOfTab = async (page: Page, name = "Overview") => {
  await openTab(page, name)
  return statusOf(page, name)
}

/** Takes a step, and waits until each of the pages has loaded again. */
const reloading = (pages: ReadonlyArray<Page>, step: () => Promise<unknown>) =>
  Promise.all([...pages.map((page) => page.waitForEvent("load")), step()])

const signOut = (page: Page) => press(page, "button", "Sign out")

const startFake = async (options: Parameters<typeof serveFake>[0]) => {
  const server = await serveFake(options)
  onTestFinished(() => server.close())
  return server
}

describe("the sign-in link", () => {
  it("signs in the console and GraphiQL, and leaves its token in no URL", async () => {
    const urls: Array<string> = []
    const page = await open("about:blank")
    page.on("request", (request) => urls.push(request.url()))
    page.on("websocket", (socket) => urls.push(socket.url()))
    await page.goto(`${app.consoleUrl}#token=${ADMIN}`)
    assert.strictEqual(page.url(), app.consoleUrl)
    await isSignedIn(page)
    await page.getByRole("heading", { name: "Overview" }).waitFor()

    const graphiql = await open(app.url)
    await forgetButton(graphiql).waitFor()
    await showsSchema(graphiql)
    assert.strictEqual(await statusOfTab(graphiql), 200)

    const history = await (await app.context.newCDPSession(page)).send("Page.getNavigationHistory")
    assert.notInclude(JSON.stringify([urls, history.entries.map(({ url }) => url)]), ADMIN)
  })

  it("works on GraphiQL's URL, where it replaces an older token, and signs in a console that is open", async () => {
    const waiting = await open(app.consoleUrl)
    await asksForToken(waiting)
    await waiting.getByText("open the link that the server printed at its start").waitFor()
    await waiting.evaluate(`localStorage.setItem("graphiql:authorization", "Bearer outdated")`)

    const graphiql = await open(`${app.url}#token=${ADMIN}`)
    assert.strictEqual(graphiql.url(), app.url)
    await showsSchema(graphiql)
    assert.strictEqual(await statusOfTab(graphiql), 200)
    await isSignedIn(waiting)
  })

  it("works in a tab that already shows the page, which keeps its view", async () => {
    const graphiql = await open(app.url)
    await graphiql.getByText("Open the link that the server printed at its start").waitFor()
    await openTab(graphiql, "Overview")
    await enterHeaders(graphiql, `{ "authorization": "Bearer outdated"}`)
    await reloading([graphiql], () => graphiql.goto(`${app.url}#token=${tokenOf("read")}`))
    assert.strictEqual(graphiql.url(), app.url)
    assert.strictEqual(await statusOfTab(graphiql), 200)

    const page = await open(`${app.consoleUrl}#/sinks`)
    await isSignedIn(page, "read")
    await page.goto(`${app.consoleUrl}#token=${ADMIN}`)
    await isSignedIn(page)
    assert.strictEqual(page.url(), `${app.consoleUrl}#/sinks`)
  })

  it("says that its token is wrong, and replaces none that works", async () => {
    const page = await open(`${app.consoleUrl}#token=wrong`)
    await page.getByText(WRONG_LINK).waitFor()
    await assertAccessible(page)
    await page.goto(`${app.consoleUrl}#token=${ADMIN}`)
    await isSignedIn(page)

    for (const token of ["wrong", "", "%zz%0A€", tokenOf("subscribe")]) {
      const other = await open(`${app.consoleUrl}#token=${token}`)
      await other.getByText("You are still signed in.").waitFor()
      await isSignedIn(other)
      assert.strictEqual(other.url(), app.consoleUrl)
    }
    const graphiql = await open(`${app.url}#token=wrong`)
    await graphiql.getByText(WRONG_LINK).waitFor()
    assert.strictEqual(await statusOfTab(graphiql), 200)
  })

  it("works in a browser that forbids storage, until the page is loaded again", async () => {
    const page = await open("about:blank")
    await page.addInitScript(`for (const name of ["localStorage", "sessionStorage"])
      Object.defineProperty(window, name, { get() { throw new DOMException("Access is denied.", "SecurityError") } })`)
    await page.goto(`${app.consoleUrl}#token=${ADMIN}`)
    await reloading([page], () => signOut(page))
    await asksForToken(page)
  })

  it("takes a token with signs, whether they are escaped or not", async () => {
    const token = "a+b/c&d=="
    const { base } = await serve(HOSTS.Effect, (await startScripted()).runtime, { token })
    const page = await open("about:blank")
    for (const text of [token, encodeURIComponent(token)]) {
      await page.goto(`${base}/#token=${text}`)
      await reloading([page], () => signOut(page))
    }
  })
})

describe("signing out", () => {
  it("reaches every tab of the console, also one with an unsaved draft", async () => {
    const first = await signIn(await open(app.consoleUrl))
    const second = await signIn(await open(app.consoleUrl), tokenOf("operate"))
    const third = await signIn(await open(app.consoleUrl))
    // The monitor's editor does the same. To dismiss the dialog means to stay on the page.
    await third.evaluate(`addEventListener("beforeunload", (event) => event.preventDefault())`)
    third.on("dialog", (dialog) => dialog.dismiss())

    await signOut(first)
    for (const page of [first, second, third]) {
      await asksForToken(page)
      assert.notInclude(await everythingStored(page), "-token")
    }
    await signIn(second)
    await second.reload()
    await isSignedIn(second)
  })

  it("reaches a tab that was elsewhere at the time", async () => {
    const away = await signIn(await open(app.consoleUrl))
    await away.goto("about:blank")
    const page = await signIn(await open(app.consoleUrl))
    await reloading([page], () => signOut(page))
    await away.goBack()
    await asksForToken(away)
  })

  it("reaches a page that comes back from the back/forward cache", () =>
    Effect.gen(function* () {
      const { context } = yield* launchCachingBrowser
      yield* Effect.promise(async () => {
        const graphiql = await context.newPage()
        graphiql.setDefaultTimeout(90_000)
        await graphiql.goto(app.url)
        await enterToken(graphiql)
        await graphiql.evaluate(`addEventListener("pageshow", ({ persisted }) => (sessionStorage.cached = persisted))`)
        await graphiql.goto(`${app.consoleUrl}#token=${ADMIN}`)
        await reloading([graphiql], () => signOut(graphiql))

        await reloading([graphiql], () => graphiql.evaluate("history.back()"))
        assert.strictEqual(await graphiql.evaluate("sessionStorage.cached"), "true")
        assert.strictEqual(await statusOfTab(graphiql), 401)
      })
    }).pipe(Effect.scoped, Effect.runPromise))

  it.each([
    ["with headers that are not persisted", "Off"],
    ["after its data was cleared", "Clear data"],
  ])("reaches GraphiQL %s", async (_, setting) => {
    const graphiql = await enterToken(await open(app.url))
    await graphiql.getByRole("button", { name: "Open settings dialog" }).click()
    await graphiql.getByRole("button", { name: setting, exact: true }).click()
    await graphiql.keyboard.press("Escape")
    if (setting === "Off") {
      await graphiql.reload()
      await enterToken(graphiql)
    }
    assert.strictEqual(await statusOfTab(graphiql, "AddSink"), 200)
    assert.notInclude(await everythingStored(graphiql), ADMIN)

    const page = await signIn(await open(app.consoleUrl))
    await reloading([graphiql], () => signOut(page))
    assert.strictEqual(await statusOfTab(graphiql, "AddSink"), 401)
  })

  it("in GraphiQL ends the subscriptions of its other windows", async () => {
    const server = await startFake({ token: Redacted.make(ADMIN) })
    const subscriber = await enterToken(await open(server.url))
    await openTab(subscriber, "Matches")
    await execute(subscriber)
    await waitUntilAsync("the subscription runs", () => server.engine.running === 1)
    const other = await open(server.url)
    await reloading([subscriber, other], () => forgetButton(other).click())
    await waitUntilAsync("the subscription has ended", () => server.engine.running === 0)
  })

  it("in GraphiQL reaches the console, also under a path", async () => {
    const { base, api } = await serve(HOSTS.Effect, (await startScripted()).runtime)
    const page = await open(`${new URL(base).origin}${PATH}#token=${TOKEN}`)
    await page.getByRole("button", { name: "Sign out" }).waitFor()
    const graphiql = await open(api)
    assert.strictEqual(await statusOfTab(graphiql), 200)

    await reloading([page, graphiql], () => forgetButton(graphiql).click())
    await asksForToken(page)
    assert.strictEqual(await statusOfTab(graphiql), 401)
    assert.notInclude(await everythingStored(graphiql), TOKEN)
  })
})

describe("GraphiQL's token", () => {
  it.each(["loaded again", "left open"])(
    "is kept by tabs from before the server had one, in a page that was %s",
    async (how) => {
      const before = await serveFake()
      const page = await open(before.url)
      assert.strictEqual(await statusOfTab(page), 200)
      await page.waitForFunction(`localStorage.getItem("graphiql:tabState") !== null`)
      await before.close()
      await startFake({ port: Number(new URL(before.url).port), token: Redacted.make(ADMIN) })
      if (how === "loaded again") await page.reload()

      await enterToken(page)
      for (const tab of ["ChangeKey", "Overview"]) assert.strictEqual(await statusOfTab(page, tab), 200)
      assert.notInclude(await page.evaluate<string>(`localStorage.getItem("graphiql:tabState")`), ADMIN)
    },
  )

  it("has a notice only while it works", async () => {
    const server = await serveFake({ token: Redacted.make(ADMIN) })
    const page = await open(server.url)
    await openTab(page, "Overview")
    await enterHeaders(page, `{ "authorization": "Bearer wrong"}`)
    await page.waitForFunction(`localStorage.getItem("graphiql:authorization") === "Bearer wrong"`)
    assert.strictEqual(await statusOf(page, "Overview"), 401)
    assert.isFalse(await forgetButton(page).isVisible())

    await enterToken(page)
    await server.close()
    await startFake({ port: Number(new URL(server.url).port), token: Redacted.make("another") })
    assert.strictEqual(await statusOf(page, "Overview"), 401)
    await page.getByText("GraphiQL needs a token.").waitFor()
    assert.isFalse(await forgetButton(page).isVisible())
  })
})
