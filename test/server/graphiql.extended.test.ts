import { it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import type { Page } from "playwright-core"
import { assert, describe } from "vitest"
import { startDemo } from "../console/support/demo.ts"
import { launchBrowser } from "../support/browser.ts"
import {
  button,
  enterHeaders,
  enterQuery,
  everythingStored,
  execute,
  forgetButton,
  openTab,
  shows,
  showsSchema,
  statusOf,
  stop,
} from "../support/graphiql.ts"
import { PATIENCE_MS, waitUntilAsync } from "../support/wait.ts"
import { serveFake } from "./serve-fake.ts"
import { emitted, monitor } from "./fake-engine.ts"

const serve = (options: Parameters<typeof serveFake>[0] = {}) =>
  Effect.acquireRelease(
    Effect.promise(() => serveFake(options)),
    (server) => Effect.promise(() => server.close()),
  )

const SAVED_TOKEN = `localStorage.getItem("graphiql:authorization")`

const enterToken = async (page: Page, token: string) => {
  await enterHeaders(page, `{ "authorization": "Bearer ${token}"}`)
  await page.waitForFunction(`${SAVED_TOKEN} === "Bearer ${token}"`)
}

const deleteToken = async (page: Page) => {
  await enterHeaders(page, `{ "x-other": "1"}`)
  await page.waitForFunction(`${SAVED_TOKEN} === null`)
}

describe("GraphiQL in a browser", () => {
  it.live("shows every tab in full at 1,280 pixels, and a match's sentence in the second", () =>
    Effect.gen(function* () {
      const server = yield* serve()
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        await page.goto(server.url)
        await openTab(page, "Overview")
        await page.evaluate("document.fonts.ready")
        const cutOff = await page
          .locator(".graphiql-tabs, .graphiql-tab-button")
          .evaluateAll((all: Array<any>) =>
            all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.textContent),
          )
        assert.deepEqual(cutOff, [])

        await openTab(page, await page.locator(".graphiql-tab-button").nth(1).innerText())
        await execute(page)
        await waitUntilAsync("the subscription runs", () => server.engine.running === 1)
        server.engine.publish(emitted(1))
        await shows(page, `"text": "`)
      })
    }).pipe(Effect.scoped),
  )

  it.live("queries, subscribes over WebSocket and changes resources, and asks nothing of the internet", () =>
    Effect.gen(function* () {
      const server = yield* serve()
      const { context, outside } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        const troubles: Array<string> = []
        const sockets: Array<string> = []
        page.on("pageerror", (error) => troubles.push(error.message))
        page.on("console", (message) => message.type() === "error" && troubles.push(message.text()))
        page.on("websocket", (socket) => sockets.push(socket.url()))
        await page.goto(server.url)

        server.engine.monitors = [monitor({ error: "cannot see" })]
        await openTab(page, "Overview")
        await execute(page)
        await shows(page, `"state": "RUNNING"`)
        await shows(page, `"error": "cannot see"`)

        await openTab(page, "Matches")
        await execute(page)
        await waitUntilAsync("the subscription runs", () => server.engine.running === 1)
        server.engine.publish(emitted(1), emitted(2))
        await shows(page, `"id": "match-2"`)
        assert.deepEqual(sockets, [server.url.replace("http", "ws")])
        await stop(page)
        await waitUntilAsync("the subscription was stopped", () => server.engine.running === 0)

        await openTab(page, "ChangeKey")
        await execute(page)
        await shows(page, `"id": "example"`)
        assert.include(
          server.engine.calls.map(({ name }) => name),
          "updateMonitor",
        )
        assert.deepEqual(troubles, [])
      })
      assert.deepEqual(outside, [])
    }).pipe(Effect.scoped),
  )

  it.live(
    "leads from a network to a first match of the demo, changes one key, and offers the steps of a throttle",
    () =>
      Effect.gen(function* () {
        const origin = yield* startDemo
        const { context } = yield* launchBrowser
        yield* Effect.promise(async () => {
          const page = await context.newPage()
          page.setDefaultTimeout(PATIENCE_MS)
          await page.goto(`${origin}/graphql`)
          const run = async (tab: string, result: string) => {
            await openTab(page, tab)
            await execute(page)
            await shows(page, result)
          }
          await run("AddNetwork", `"putNetwork": {`)
          await run("AddSink", `"putSink": {`)
          await run("AddMonitor", `"putMonitor": {`)
          await run("Matches", `"monitor": "example"`)
          await stop(page)
          await run("ChangeKey", `"predicate": "args.value > 1000 * 1000000"`)
          await shows(page, `"severity": "INFO"`)

          await openTab(page, "Throttle")
          for (const [name, field] of Object.entries({
            Throttle: "putNetwork",
            DeadLetters: "deadLetters",
            Replay: "replayDeadLetters",
            CleanUp: "deleteNetwork",
          })) {
            await execute(page)
            await page.getByRole("menuitem", { name }).click()
            await shows(page, `"${field}":`)
          }
        })
      }).pipe(Effect.scoped),
  )

  it.live("brings the token, once it is entered as a header, with queries and subscriptions", () =>
    Effect.gen(function* () {
      const server = yield* serve({ token: Redacted.make("s3cret") })
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        await page.goto(server.url)
        await openTab(page, "Matches")
        await execute(page)
        await shows(page, "UNAUTHENTICATED")
        await page.getByRole("button", { name: "Headers" }).click()
        await page.locator(".graphiql-editor-tool .graphiql-editor:visible .view-lines").click()
        await page.keyboard.press("Control+A")
        // The editor closes the brace itself.
        await page.keyboard.insertText(`{ "authorization": "Bearer s3cret"`)
        await execute(page)
        await waitUntilAsync("the subscription runs", () => server.engine.running === 1)
        server.engine.publish(emitted(7))
        await shows(page, `"id": "match-7"`)
      })
    }).pipe(Effect.scoped),
  )

  it.live("loads the schema and works in every tab, also after a reload, once the token is entered in one", () =>
    Effect.gen(function* () {
      const server = yield* serve({ token: Redacted.make("s3cret") })
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        page.setDefaultTimeout(PATIENCE_MS)
        await page.goto(server.url)
        await openTab(page, "AddSink")
        await enterToken(page, "wrong")
        await openTab(page, "Retractions")
        await enterToken(page, "s3cret")
        await showsSchema(page)

        // A tab's own token counts there, and only there.
        await openTab(page, "AddSink")
        await execute(page)
        await shows(page, "UNAUTHENTICATED")
        await openTab(page, "ChangeKey")
        await execute(page)
        await shows(page, `"id": "example"`)

        await openTab(page, "Matches")
        await execute(page)
        await waitUntilAsync("the subscription runs", () => server.engine.running === 1)
        server.engine.publish(emitted(7))
        await shows(page, `"id": "match-7"`)
        await stop(page)

        await page.reload()
        await openTab(page, "Overview")
        await showsSchema(page)
        assert.strictEqual(await statusOf(page, "Overview"), 200)

        // Deleting the header in any tab takes the token from every tab.
        await page.reload()
        await deleteToken(page)
        await openTab(page, "Overview")
        assert.strictEqual(await statusOf(page, "Overview"), 401)
      })
    }).pipe(Effect.scoped),
  )

  it.live("shows that it has a token, and forgets it in every tab, window and history entry at once", () =>
    Effect.gen(function* () {
      const server = yield* serve({ token: Redacted.make("s3cret") })
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        page.setDefaultTimeout(PATIENCE_MS)
        await page.goto(server.url)
        await openTab(page, "ChangeKey")
        assert.isFalse(await forgetButton(page).isVisible())
        await enterToken(page, "s3cret")
        assert.strictEqual(await statusOf(page, "ChangeKey"), 200)
        await openTab(page, "Overview")
        await enterToken(page, "s3cret")
        assert.strictEqual(await statusOf(page, "Overview"), 200)

        const other = await context.newPage()
        await other.goto(server.url)
        await Promise.all([page.waitForEvent("load"), other.waitForEvent("load"), forgetButton(other).click()])

        assert.notInclude(await everythingStored(page), "s3cret")
        await openTab(page, "ChangeKey")
        assert.strictEqual(await statusOf(page, "ChangeKey"), 401)
        assert.isFalse(await forgetButton(page).isVisible())
      })
    }).pipe(Effect.scoped),
  )

  it.live("removes the copies of a token that an earlier page stored with its tabs and history", () =>
    Effect.gen(function* () {
      const server = yield* serve({ token: Redacted.make("s3cret") })
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        await page.goto(`${server.origin}/health`)
        const headers = `{ "Authorization": "Bearer s3cret" }`
        const stored = {
          "graphiql:headers": headers,
          "graphiql:queries": JSON.stringify({ queries: [{ query: "query Mine { me { scope } }", headers }] }),
        }
        await page.evaluate(`Object.assign(localStorage, ${JSON.stringify(stored)})`)
        await page.goto(server.url)
        await openTab(page, "Overview")
        assert.notInclude(await everythingStored(page), "s3cret")
        assert.include(await everythingStored(page), "query Mine")
      })
    }).pipe(Effect.scoped),
  )

  it.live("keeps the editor's text out of the URL, and still opens a link with a query", () =>
    Effect.gen(function* () {
      const server = yield* serve()
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        await page.goto(server.url)
        await openTab(page, "AddSink")
        await enterQuery(page, "# secret: hunter2")
        assert.strictEqual(page.url(), server.url)

        await page.goto(`${server.url}?query=${encodeURIComponent("query Linked { me { scope } }")}`)
        await openTab(page, "Linked")
        await execute(page)
        await shows(page, `"scope": "ADMIN"`)
      })
    }).pipe(Effect.scoped),
  )

  it.live("says where to resume when the server stops during a subscription", () =>
    Effect.gen(function* () {
      const server = yield* serve()
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        await page.goto(server.url)
        await openTab(page, "Feed")
        await execute(page)
        await waitUntilAsync("the subscription runs", () => server.engine.running === 1)
        const item = emitted(7)
        server.engine.publish(item)
        await shows(page, `"id": "match-7"`)

        await server.close()
        await shows(page, "Connection lost")
        await shows(page, `"position": "${item.position}"`)
        await button(page, "Execute").waitFor()

        await openTab(page, "Overview")
        await execute(page)
        await shows(page, "The server does not answer")
        await openTab(page, "Feed")
        await execute(page)
        await shows(page, "The server does not answer")
        await shows(page, `"position": "${item.position}"`)
      })
    }).pipe(Effect.scoped),
  )

  it.live("follows the demo's checkpoints, and shows the warning about a monitor that does not exist", () =>
    Effect.gen(function* () {
      const origin = yield* startDemo
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        page.setDefaultTimeout(PATIENCE_MS)
        await page.goto(`${origin}/graphql`)
        await openTab(page, "Checkpoints")
        await execute(page)
        await shows(page, `"network": "devnet"`)
        await stop(page)

        await page.goto(`${origin}/graphql?query=subscription Typo { matches(monitor: "tick") { position } }`)
        await openTab(page, "Typo")
        await execute(page)
        await shows(page, `"warnings"`)
        await shows(page, "tick")
      })
    }).pipe(Effect.scoped),
  )
})
