import { it as effectIt } from "@effect/vitest"
import { Effect } from "effect"
import type { Locator, Page, WebSocketRoute } from "playwright-core"
import { assert, describe, expect, it } from "vitest"
import { launchBrowser } from "../support/browser.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { assertAccessible, assertFitsPhone, press, settled, useConsole } from "./support.ts"
import { startDemo } from "./support/demo.ts"

const PATIENT = { timeout: 30_000 }

const newest = (page: Page) => page.getByRole("region", { name: "Newest matches" })
const listed = (page: Page) => expect.poll(() => newest(page).locator("li a").allTextContents(), PATIENT)

const bottomOf = (element: Locator): Promise<number> =>
  element.evaluate((one: any) => one.getBoundingClientRect().bottom + one.ownerDocument.defaultView.scrollY)

const assertOrder = async (...elements: ReadonlyArray<Locator>) => {
  for (const element of elements) await element.waitFor()
  const bottoms = await Promise.all(elements.map(bottomOf))
  assert.deepEqual(
    bottoms,
    bottoms.toSorted((a, b) => a - b),
  )
}

describe("the overview's newest matches", () => {
  const feed = new ScriptedFeed()
  const app = useConsole({
    plugins: [scriptedSource(feed)],
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: [allTransfers([], { message: "Sent {{ event.args.value }}" })],
    },
  })

  it("start with the stored ones, arrive live, wait in a pause, and are struck out aloud", async () => {
    feed.append([transfer(1)])
    await expect
      .poll(async () => (await app.api("{ matches { nodes { id } } }")).matches.nodes, PATIENT)
      .toHaveLength(1)
    const page = await app.open("/")
    await listed(page).toEqual(["Sent 1"])
    await newest(page).getByText("Live", { exact: true }).waitFor()
    feed.append([transfer(2)])
    await listed(page).toEqual(["Sent 2", "Sent 1"])

    await press(page, "button", "Pause the list")
    feed.fork(1, "other", [], [transfer(3)])
    await newest(page).getByText("1 new match").waitFor()
    await listed(page).toEqual(["Sent 2", "Sent 1"])
    assert.deepEqual(await newest(page).locator("s").allTextContents(), ["Sent 2"])
    assert.strictEqual(await newest(page).locator("[aria-live=polite]").textContent(), "Retracted: Sent 2")
    const description = await page.getByRole("link", { name: "Sent 2" }).getAttribute("aria-describedby")
    assert.strictEqual(await page.locator(`[id="${description}"]`).innerText(), "Retracted")
    await assertAccessible(page)
    await assertFitsPhone(page)
    await press(page, "button", "Resume the list")
    await listed(page).toEqual(["Sent 3", "Sent 2", "Sent 1"])
  })

  it("say that the connection is lost, and then catch up with only the newest", async () => {
    const page = await app.open("/")
    let [socket, isCut] = [null as WebSocketRoute | null, false]
    await page.routeWebSocket(/graphql/, (route) => void (isCut ? route.close() : (socket = route).connectToServer()))
    await page.reload()
    await page.getByText("Connected", { exact: true }).waitFor()
    isCut = true
    await socket!.close()
    await newest(page).getByText("Not live").waitFor()
    feed.append(Array.from({ length: 20 }, (_, i) => transfer(11 + i)))
    isCut = false
    await listed(page).toEqual(Array.from({ length: 8 }, (_, i) => `Sent ${30 - i}`))
    await newest(page).getByText("Live", { exact: true }).waitFor()
  })

  it("skip to the newest when a busy server's feed falls behind", async () => {
    const page = await app.open("/")
    await page.routeWebSocket(/graphql/, (route) => {
      let passed = 0
      route.connectToServer().onMessage((message) => {
        if (!message.includes("MatchEmitted") || ++passed <= 3) route.send(message)
      })
    })
    await page.reload()
    await listed(page).toContain("Sent 30")
    await newest(page).getByText("Live", { exact: true }).waitFor()
    feed.append(Array.from({ length: 400 }, (_, i) => transfer(101 + i)))
    await listed(page).toContain("Sent 500")
    await newest(page).getByText("Too fast to follow").waitFor()
  })

  it("come after what is broken, and before notices and plans", async () => {
    const [from, until] = [1, 2].map((hours) => new Date(Date.now() + hours * 3_600_000).toISOString())
    const input = { id: "planned", match: {}, from, until }
    await app.api("mutation ($input: SilenceInput!) { putSilence(input: $input) { id } }", { input })
    const page = await app.open("/")
    const hint = page.getByText("No destination receives faults")
    await assertOrder(newest(page), page.getByRole("region", { name: "Coming up" }), hint)
    await app.api(`mutation { pauseNetwork(id: "test") { id } }`)
    await assertOrder(page.getByRole("region", { name: "Needs attention" }), newest(page), hint)
  })
})

describe("the newest matches while one of two networks is paused", () => {
  const app = useConsole({
    plugins: [scriptedSource(new ScriptedFeed())],
    resources: {
      networks: ["test", "other"].map((id) => ({ id, module: "scripted", config: {} })),
      monitors: [allTransfers([]), allTransfers([], { id: "others", network: "other" })],
    },
  })

  it("are live only on the pages of the running network and its monitor", async () => {
    await app.api(`mutation { pauseNetwork(id: "other") { id } }`)
    const page = await app.open("/")
    for (const [path, state] of [
      ["/", "1 network not up to date"],
      ["/networks/test", "Live"],
      ["/monitors/others", "1 network not up to date"],
      ["/monitors/all", "Live"],
    ] as const) {
      await page.goto(`${app.consoleUrl}#${path}`)
      await newest(page).getByText(state, { exact: true }).waitFor()
    }
  })
})

effectIt.live("the demo shows matches on its first screen, and deposits as short sentences", () =>
  Effect.gen(function* () {
    const origin = yield* startDemo
    const { context } = yield* launchBrowser
    yield* Effect.promise(async () => {
      const page = await context.newPage()
      page.setDefaultTimeout(90_000)
      await page.goto(origin)
      await newest(page)
        .getByText(/\d DEVD/)
        .first()
        .waitFor()
      const third = newest(page).getByRole("listitem").nth(2)
      for (const width of [1280, 390]) {
        await page.setViewportSize({ width, height: 800 })
        await settled(page)
        assert.isBelow(await bottomOf(third), 800)
      }

      await page.goto(`${origin}/#/actions`)
      const row = page.getByRole("table", { name: "Deliveries" }).locator("tbody tr").last()
      assert.match(await row.innerText(), /\d DEVD/)
      assert.notMatch(await row.innerText(), /\d{7}|0x\w{40}/)
      assert.isBelow((await row.boundingBox())!.height, 90)
    })
  }).pipe(Effect.scoped),
)
