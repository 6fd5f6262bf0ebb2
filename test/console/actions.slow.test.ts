import { Effect, Schema } from "effect"
import type { Page } from "playwright-core"
import { assert, beforeAll, describe, it, vi } from "vitest"
import { Action, Match } from "../../core/index.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { assertAccessible, assertFitsPhone, useConsole } from "./support.ts"

const on = Match.of("all", Schema.Unknown)
const REASON = "the account <b>alice</b> is locked"

describe("the console's view of actions", () => {
  const feed = new ScriptedFeed()
  const app = useConsole({
    plugins: [scriptedSource(feed)],
    actions: [
      Action.make({ name: "notify", on, run: () => Effect.void }),
      Action.make({ name: "credit", on, retry: { maxAttempts: 1 }, run: () => Effect.fail(new Error(REASON)) }),
      Action.make({
        name: "audit",
        on: Match.of("all", Schema.Struct({ memo: Schema.String })),
        run: () => Effect.void,
      }),
    ],
    resources: { networks: [{ id: "test", module: "scripted", config: {} }], monitors: [allTransfers(["actions"])] },
  })

  it("gives each action's state and reason for a match and its retraction", async () => {
    feed.append([], [transfer(1)])
    const id = await vi.waitUntil(
      async () => (await app.api("{ matches { nodes { id } } }")).matches.nodes[0]?.id,
      60_000,
    )
    const page = await app.open(`/matches/${encodeURIComponent(id)}`)
    const row = (name: RegExp) => page.getByRole("row", { name })
    await row(/actions/)
      .first()
      .waitFor()
    assert.strictEqual(await page.getByText("Delivered").count(), 0)
    await row(/actions\/credit Failed .*retry it/)
      .getByText(REASON)
      .waitFor()
    await row(/actions\/notify Succeeded/).waitFor()
    await row(/actions\/audit Parked .*memo/).waitFor()
    assert.sameMembers((await page.getByRole("alert").innerText()).match(/actions\/\w+/g)!, [
      "actions/audit",
      "actions/credit",
    ])
    await assertAccessible(page)
    await assertFitsPhone(page)

    feed.fork(1, "other", [], [])
    await row(/actions\/credit Retraction failed/).waitFor()
    await row(/actions\/notify Retraction succeeded/).waitFor()

    await row(/actions\/credit Retraction failed/)
      .getByRole("link", { name: "retry it" })
      .click()
    await page.getByText("Retracted match").waitFor()
    await page.getByRole("link", { name: id, exact: true }).waitFor()
    await page.getByRole("link", { name: "credit", exact: true }).click()
    await row(/^credit 2 failed Matches of all/).waitFor()
    await row(/^Retraction .*value 1.* credit Failed/).waitFor()
    await row(/^Retracted .*value 1.* credit Failed/)
      .locator("s")
      .click()
    await page.getByText("Retracted", { exact: true }).waitFor()
    await page.locator("main s").waitFor()
    await page.goBack()
    await assertAccessible(page)
    await assertFitsPhone(page)

    const results = await app.open("/matches?since=1970-01-01T00:00:00Z")
    await results.getByText("Retraction failed at actions/credit").waitFor()
  })
})

describe("the deliveries of matches on the page Actions", () => {
  const feed = new ScriptedFeed()
  const app = useConsole({
    tokens: true,
    plugins: [scriptedSource(feed)],
    actions: [Action.make({ name: "credit", on, run: () => Effect.void })],
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: [allTransfers(["actions"], { message: "Got <b>{{ event.args.value }}</b> coins" })],
    },
  })
  const rowsOf = (page: Page) => page.getByRole("table", { name: "Deliveries" }).locator("tbody tr")

  beforeAll(async () => {
    feed.append(Array.from({ length: 25 }, (_, i) => transfer(4701 + i)))
    const count = async () => (await app.api("{ actionDeliveries { totalCount } }")).actionDeliveries.totalCount
    await vi.waitUntil(async () => (await count()) === 25, 60_000)
  })

  it("are sentences that come with the list, also for a token that gets no payload", async () => {
    const page = await app.open("/nowhere", "read")
    const asked = new Set<string>()
    page.on("request", (request) => request.postData()?.includes("message") && asked.add(request.postData()!))
    await page.goto(`${app.consoleUrl}#/actions`)
    await rowsOf(page).getByRole("link", { name: "Got <b>4701</b> coins", exact: true }).waitFor()
    assert.lengthOf(
      [...asked].filter((body) => !body.includes("Incidents")),
      1,
    )
    await page.setViewportSize({ width: 390, height: 800 })
    await rowsOf(page).nth(10).waitFor({ state: "detached" })
    assert.isBelow((await page.getByRole("table", { name: "Deliveries" }).boundingBox())!.height, 800)
    await assertAccessible(page)

    await rowsOf(page).getByRole("link").first().click()
    await page.getByText("Only admins see payloads").waitFor()
    await page.getByText(/^Got <b>47\d\d<\/b> coins$/).waitFor()
  })

  it("name the monitor once the match is no longer stored, with values only for an admin", async () => {
    for (const [scope, name] of [
      ["admin", "A match of all value 4701"],
      ["read", "A match of all"],
    ] as const) {
      const page = await app.open("/nowhere", scope)
      // The feed drops a match only after many others, so the server's answer loses it here.
      await page.route("**/graphql", async (route) => {
        if (!route.request().postData()!.includes("query ActionDeliveries")) return route.fallback()
        const json = await (await route.fetch()).json()
        for (const { event } of json.data.actionDeliveries.nodes) event.match = null
        return route.fulfill({ json })
      })
      await page.goto(`${app.consoleUrl}#/actions`)
      await rowsOf(page).getByRole("link", { name, exact: true }).first().waitFor()
      await page.unrouteAll({ behavior: "ignoreErrors" })
    }
  })
})

describe("the console's view of a program's matches", () => {
  const feed = new ScriptedFeed()
  const alarms = [
    allTransfers(["ledger"], { id: "declared", severity: "warning" }),
    allTransfers(["ledger"], { id: "gated", gate: { type: "max_once", windowMs: 1 } }),
    allTransfers(["ledger"], { id: "routed" }),
    allTransfers([], { id: "unsent" }),
  ]
  const app = useConsole({
    plugins: [scriptedSource(feed)],
    actions: [Action.make({ name: "credit", on, run: () => Effect.void })],
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      sinks: [
        { id: "ledger", deliver: () => Effect.void },
        { id: "log", module: "log", config: {} },
      ],
      routes: [{ id: "people", match: { monitors: ["routed"] }, sinks: ["log"] }],
      monitors: [allTransfers(["actions"]), allTransfers(["ledger"], { id: "function" }), ...alarms],
    },
  })

  it("shows deposits as routine, and every possible alarm as a warning", async () => {
    const page = await app.open("/matches")
    feed.append([{ ...transfer(1), time: Date.now() }])
    const badgeOf = (id: string) =>
      page
        .locator(".match-row", { has: page.getByTitle(id, { exact: true }) })
        .locator(".badge")
        .innerText()
    for (const id of ["all", "function"]) assert.strictEqual(await badgeOf(id), "Routine", id)
    for (const { id } of alarms) assert.strictEqual(await badgeOf(id), "Warning", id)
    assert.lengthOf((await app.api("{ matches(severity: [WARNING]) { nodes { id } } }")).matches.nodes, 6)
    await (await app.open("/")).getByText(/4 warning\s+2 routine/).waitFor()
    await (await app.open("/monitors/all")).getByText("only your program gets its matches").waitFor()
  })
})
