import { Effect, Schema } from "effect"
import { assert, describe, it, vi } from "vitest"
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
    await row(/^credit Retraction .* match:all/).waitFor()
    await assertAccessible(page)
    await assertFitsPhone(page)

    const results = await app.open("/matches?since=1970-01-01T00:00:00Z")
    await results.getByText("Retraction failed at actions/credit").waitFor()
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
