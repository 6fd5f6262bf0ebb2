import { Effect } from "effect"
import type { Page, WebSocketRoute } from "playwright-core"
import { assert, describe, expect, it } from "vitest"
import { type Receiver, respond, startReceiver } from "../support/receiver.ts"
import { transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { assertAccessible, assertFitsPhone, choose, press, reach, tabTo, useConsole } from "./support.ts"

const feeds = Object.fromEntries(
  ["first", "live", "gap", "fast", "why"].map((id) => [id, new ScriptedFeed()]),
) as Record<"first" | "live" | "gap" | "fast" | "why", ScriptedFeed>

const PATIENT = { timeout: 60_000 }

const transfers = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => transfer(from + i))
const texts = (newest: number, oldest: number) =>
  Array.from({ length: newest - oldest + 1 }, (_, i) => `Sent ${newest - i}`)

const links = (page: Page) => page.getByRole("list", { name: "Matches, newest first" }).getByRole("link")
const listed = (page: Page) => expect.poll(() => links(page).allTextContents(), PATIENT)
const struck = (page: Page) => expect.poll(() => page.locator("main s").allTextContents(), PATIENT)

describe("the console's overview and matches", () => {
  let chat: Receiver
  const app = useConsole(
    Effect.map(startReceiver(), (receiver) => {
      chat = receiver
      return { tokens: true, plugins: Object.entries(feeds).map(([id, feed]) => scriptedSource(feed, id)) }
    }),
  )
  const put = (kind: string, input: object) =>
    app.api(`mutation ($input: ${kind}Input!) { put${kind}(input: $input) { id } }`, { input })
  const putNetwork = (id: string) => put("Network", { id, module: id, config: {} })
  const putSlack = (id: string) => put("Sink", { id, module: "slack", config: { url: `${chat.origin}/${id}` } })
  const putMonitor = (id: string, more: object = {}) =>
    put("Monitor", { id, network: id, selector: { name: "Transfer" }, message: "Sent {{ event.args.value }}", ...more })
  const watch = async (id: string, more: object = {}) => {
    await putNetwork(id)
    await putMonitor(id, more)
  }
  const stored = (network: string, text: string) =>
    expect
      .poll(
        async () =>
          JSON.stringify(
            await app.api(`{ matches(network: "${network}", last: 1) { edges { node { message { text } } } } }`),
          ),
        PATIENT,
      )
      .toContain(`"${text}"`)

  it("leads through the first steps, says that all is well, and then shows an alert first", async () => {
    const page = await app.open("/")
    await page.getByRole("link", { name: "Add a network" }).waitFor()
    await putNetwork("first")
    await page.getByText("Done: first").waitFor()
    await page.getByRole("region", { name: "Networks" }).getByText("Idle").waitFor()
    await putSlack("chat")
    await page.getByText("Done: chat").waitFor()
    const next = await reach(page, "link", "Add a monitor")
    assert.strictEqual(await next.getAttribute("href"), "#/new-monitor?network=first&sink=chat")
    await assertAccessible(page)

    await putMonitor("first", {
      title: "Too much",
      sinks: ["chat"],
      predicate: "args.value > 5",
      gate: { type: "EDGE" },
    })
    await page.getByText("All is well").waitFor()
    feeds.first.append([{ ...transfer(9), time: Date.now() }])
    await stored("first", "Sent 9")
    const until = new Date(Date.now() + 3_600_000).toISOString()
    await put("Silence", { id: "night", match: { monitors: ["first"] }, until })
    await page.getByText("Silenced for chat").waitFor()
    assert.strictEqual(await page.getByText("All is well").count(), 0)
    const silence = await reach(page, "link", "Silence Too much")
    assert.strictEqual(await silence.getAttribute("href"), "#/new-silence?monitor=first&severity=WARNING")
    await choose(page, "Range", "Last hour")
    await page.getByRole("figure", { name: "Matches, last hour" }).getByText("1 match", { exact: true }).waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)
    await press(page, "link", "Too much")
    await page.getByRole("heading", { name: "Too much", level: 1 }).waitFor()
  })

  it("shows matches arriving, holds them back for a reader, and strikes out retracted ones", async () => {
    await watch("live")
    const page = await app.open("/matches")
    await choose(page, "Network", "live")
    await page.getByText("No recent matches pass this filter").waitFor()
    feeds.live.append([transfer(1)], [transfer(2)])
    await listed(page).toEqual(texts(2, 1))

    await press(page, "button", "Pause")
    feeds.live.append([transfer(3)])
    await page.getByRole("button", { name: "Show 1 new match" }).waitFor()
    await listed(page).toEqual(texts(2, 1))
    await press(page, "button", "Resume")
    await listed(page).toEqual(texts(3, 1))

    await reach(page, "link", "Sent 3")
    feeds.live.fork(1, "other", [], [], [transfer(4)])
    await page.getByRole("button", { name: "Show 1 new match" }).waitFor()
    await struck(page).toEqual(texts(3, 2))
    await listed(page).toEqual(texts(3, 1))
    assert.strictEqual(await page.getByText("Retracted", { exact: true }).count(), 2)
    await assertAccessible(page)
    await assertFitsPhone(page)
    await reach(page, "button", "Pause")
    await listed(page).toEqual(texts(4, 1))

    feeds.live.fork(1, "", [transfer(2)], [], [], [])
    for (const isReloaded of [false, true]) {
      if (isReloaded) await page.reload()
      await listed(page).toEqual(["Sent 2", "Sent 4", "Sent 3", "Sent 1"])
      await struck(page).toEqual(["Sent 4", "Sent 3"])
    }
  })

  it("says that a filter names nothing, pauses a short list, and keeps the focus when an alert resolves", async () => {
    const lost = await app.open("/matches?network=gone&monitor=gone")
    await lost.getByText("There is no such network.").waitFor()
    await lost.getByText("There is no such monitor.").waitFor()
    await lost.close()

    const monitor = await app.open("/monitors/first")
    await press(monitor, "button", "Pause the list")
    const page = await app.open("/")
    await reach(page, "link", "Too much")
    feeds.first.append([{ ...transfer(1), time: Date.now() }])
    await page.locator("h1:focus").waitFor()
    await listed(monitor).toEqual(["Sent 9"])
    await press(monitor, "button", "Resume the list")
    await listed(monitor).toHaveLength(2)
  })

  it("continues without a gap after a lost connection and a hidden tab, and says if it cannot", async () => {
    await watch("gap")
    feeds.gap.append(transfers(1, 2))
    const page = await app.open("/nowhere")
    let socket: WebSocketRoute | undefined
    let line: "open" | "cut" | "stale" = "open"
    let following: string | null = null
    await page.routeWebSocket(/graphql/, (route) => {
      if (line === "cut") return void route.close()
      socket = route
      const server = route.connectToServer()
      route.onMessage((text) => {
        const { id, type, payload } = JSON.parse(String(text))
        if (type === "complete" && id === following) following = null
        if (!payload?.query?.includes("MatchFeed")) return server.send(text)
        following = id
        if (line === "open") return server.send(text)
        line = "open"
        route.send(
          JSON.stringify({ id, type: "error", payload: [{ message: "", extensions: { code: "STALE_POSITION" } }] }),
        )
      })
    })
    await page.goto(`${app.consoleUrl}#/matches?network=gap`)
    await page.reload()
    await listed(page).toEqual(texts(2, 1))
    await expect.poll(() => following, PATIENT).not.toBeNull()

    const missWhileCut = async (from: number, to: number, then: typeof line) => {
      line = "cut"
      await socket!.close()
      await page.getByText("Not live").waitFor()
      feeds.gap.append(transfers(from, to))
      await stored("gap", `Sent ${to}`)
      line = then
    }
    await missWhileCut(3, 70, "open")
    await listed(page).toEqual(texts(70, 1))

    const hide = (is: boolean) =>
      page.evaluate(`Object.defineProperty(document, "hidden", { value: ${is}, configurable: true })
        document.dispatchEvent(new Event("visibilitychange"))`)
    await hide(true)
    await expect.poll(() => following, PATIENT).toBeNull()
    feeds.gap.append([transfer(71)])
    await stored("gap", "Sent 71")
    await hide(false)
    await listed(page).toEqual(texts(71, 1))

    await missWhileCut(72, 72, "stale")
    await page.getByText("Some matches are missing from this list").waitFor()
    await listed(page).toEqual(texts(72, 23))
    await press(page, "button", "Show older matches")
    await listed(page).toEqual(texts(72, 1))
    await expect.poll(() => page.evaluate("document.activeElement.textContent"), PATIENT).toBe("Sent 22")
  })

  it("keeps a bounded list, and reads only the newest matches of a flood", async () => {
    await watch("fast")
    const page = await app.open("/matches?network=fast")
    await page.addInitScript(`{ const repeat = setInterval
      window.setInterval = (run, ms) => repeat(() => window.isFrozen || run(), ms) }`)
    await page.reload()
    await page.getByText("No recent matches").waitFor()
    feeds.fast.append(transfers(1, 230))
    await listed(page).toEqual(texts(230, 31))
    await tabTo(links(page).first())
    await page.keyboard.press("End")
    await page.getByRole("button", { name: "Show older matches" }).click()
    await listed(page).toEqual(texts(230, 1))

    // A busy server may send these slowly enough to follow, so the page's time stands still until it gives up.
    await page.evaluate("window.isFrozen = true")
    const givenUp = page.waitForRequest((request) => request.postData()?.includes("MatchPage") === true, PATIENT)
    feeds.fast.append(transfers(231, 900))
    await givenUp
    await page.evaluate("window.isFrozen = false")
    await page.getByText("may have been retracted since").waitFor()
    await page.getByRole("button", { name: "Show many new matches" }).waitFor()
    await listed(page).toEqual(texts(230, 1))
    await page.getByRole("button", { name: "Show many new matches" }).click()
    await page.getByText("Showing the newest 50 every 5 s").waitFor()
    await listed(page).toEqual(texts(900, 851))
  })

  it("says why each destination got nothing, replays, and shows a chain's text and numbers as they are", async () => {
    const name = "<img src=x onerror=alert(1)>\u202e"
    const value = 2n ** 256n - 1n
    await Promise.all(["refusing", "down", "quiet", "unused"].map(putSlack))
    chat.always(({ path }) => respond({ "/refusing": 400, "/down": 503 }[path] ?? 200, { body: "ok" }))
    await watch("why", {
      selector: { name },
      message: "{{ event.name }} {{ event.args.value }}",
      sinks: ["chat", "refusing", "down", "quiet"],
    })
    const until = new Date(Date.now() + 3_600_000).toISOString()
    await put("Silence", { id: "lunch", match: {}, sinks: ["quiet"], until })
    feeds.why.append([{ name, value }])

    const reader = await app.open("/matches?monitor=why", "read")
    await press(reader, "link", new RegExp(`^<img src=x onerror=alert\\(1\\)>.* ${value}$`))
    const outcome = (page: Page, sink: string) =>
      expect.poll(() => page.getByRole("row", { name: new RegExp(`^${sink} `) }).innerText(), PATIENT)
    await outcome(reader, "chat").toContain("Delivered")
    await outcome(reader, "refusing").toMatch(/Dead letter.*400/s)
    await outcome(reader, "down").toMatch(/Waiting.*failing.*503/s)
    await outcome(reader, "quiet").toMatch(/Silenced.*lunch/s)
    await outcome(reader, "unused").toContain("does not name this destination")
    await reader.getByText("This match needs attention at refusing", { exact: true }).waitFor()
    await reader.getByText("Event as JSON").click()
    const event = await reader.locator("details pre").innerText()
    assert.include(event, `"${value}"`)
    assert.include(event, "<img src=x onerror=alert(1)>\\u{202e}")
    assert.strictEqual(await reader.locator("main img").count(), 0)
    assert.strictEqual(await reader.locator("main :is(a, button)", { hasText: /^(Replay|Silence)$/ }).count(), 0)

    const page = await app.open(new URL(reader.url()).hash.slice(1), "operate")
    await press(page, "button", "Replay to refusing")
    await page.getByText("The replay failed").waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)
    chat.always(({ path }) => respond(path === "/down" ? 503 : 200, { body: "ok" }))
    await press(page, "button", "Replay to refusing")
    await outcome(page, "refusing").toContain("Delivered")
    await page.getByText("This match needs attention").waitFor({ state: "detached" })

    feeds.why.fork(0, "other", [], [])
    await page.getByText("This match is retracted").waitFor()
    await outcome(page, "chat").toContain("The sink accepted the retraction")
    await outcome(page, "down").toMatch(/Retract/)
  })
})
