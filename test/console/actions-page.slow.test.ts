import { Effect, Schema } from "effect"
import type { Page } from "playwright-core"
import { assert, beforeAll, describe, it, vi } from "vitest"
import { Action, Actions, EventType, layerSqlite, Provider } from "../../core/index.ts"
import { startRelease } from "../core/actions/deploys/fixture.ts"
import { Withdrawal } from "../core/actions/deploys/release.ts"
import { databaseFile } from "../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { assertAccessible, assertFitsPhone, choose, fill, press, settled, useConsole } from "./support.ts"

const MARKUP = "<img src=x onerror=alert(1)>"
const HOUR_MS = 3_600_000

/** The fields that all refunds share. They come first, and would fill a row. */
const ALIKE = { shop: "berlin", currency: "EUR", method: "card", channel: "web", approver: null }

const Refunded = EventType.make({
  name: "refund.requested",
  version: 1,
  schema: Schema.Record(Schema.String, Schema.NullOr(Schema.String)),
})
const Withdrawn = EventType.make({
  name: "withdrawal.requested",
  version: 1,
  schema: Schema.Struct({ amount: Schema.Int }),
})
const Ordered = EventType.make({ name: "ordered", version: 1, schema: Schema.String })

const rowsOf = (page: Page) => page.getByRole("table", { name: "Deliveries" }).locator("tbody tr")

const assertLooksRight = async (page: Page) => {
  await assertAccessible(page)
  await assertFitsPhone(page)
  assert.strictEqual(await page.locator("img[src=x]").count(), 0)
}

describe("the page Actions", () => {
  const sent: Array<string> = []
  const booked: Array<string> = []
  const books = { areOpen: false }
  const refund = Provider.operation({
    name: "bank.refund",
    repeat: "never",
    input: Schema.String,
    output: Schema.Struct({ receipt: Schema.String, state: Schema.optionalKey(Schema.Literals(["paid", "pending"])) }),
    refusal: Schema.Never,
    call: (invoice) => Effect.suspend(() => (sent.push(invoice), Effect.fail(new Error("no answer")))),
  })
  const book = () =>
    Effect.suspend(() => (books.areOpen ? Effect.void : Effect.fail(new Error("the books are closed"))))
  const app = useConsole({
    tokens: true,
    pluginDirectories: [],
    actions: [
      Action.make({
        name: "refund",
        on: Refunded,
        calls: { refund },
        run: ({ event, calls }) =>
          Effect.map(
            calls.refund(event.payload["invoice"]!),
            ({ receipt }) => void booked.push(`${event.payload["invoice"]} ${receipt}`),
          ),
      }),
      Action.make({
        name: "pay",
        on: Withdrawn,
        retry: { maxAttempts: 9, initialBackoffMs: HOUR_MS, maxBackoffMs: HOUR_MS },
        run: ({ event }) => (event.payload.amount > 5 ? Effect.void : Effect.fail(new Error("the bank is down"))),
      }),
      Action.make({ name: "book", on: Ordered, retry: { maxAttempts: 1 }, run: book }),
      Action.make({ name: "report", on: Ordered, retry: { maxAttempts: 1 }, run: book }),
    ],
  })

  const countOf = async (filter: string): Promise<number> =>
    (await app.api(`{ actionDeliveries(${filter}) { totalCount } }`)).actionDeliveries.totalCount
  const until = (filter: string, count: number) => vi.waitUntil(async () => (await countOf(filter)) === count, 60_000)
  const withdraw = (amount: number) => app.run(Actions.use(({ emit }) => emit(Withdrawn, { amount })))

  beforeAll(async () => {
    for (const amount of [1, 2, 3, 4, 5, 6, 7]) await withdraw(amount)
    await app.run(
      Actions.use(({ emit }) =>
        Effect.all([
          emit(Ordered, "order 1"),
          emit(Refunded, { ...ALIKE, invoice: "INV-1041", amount: "25.00", note: MARKUP }),
          emit(Refunded, { ...ALIKE, invoice: "INV-1042", amount: "980.00", note: "damaged" }),
        ]),
      ),
    )
    await until("state: PARKED", 2)
    await until("state: FAILED", 2)
  })

  it("shows no payload, and no button beyond its scope, to a token that is no admin", async () => {
    for (const [scope, buttons] of [
      ["read", []],
      ["operate", ["Retry"]],
    ] as const) {
      const page = await app.open("/actions?action=refund", scope)
      await rowsOf(page).nth(1).waitFor()
      assert.notInclude(await page.content(), "INV-")
      await rowsOf(page).getByRole("link").first().click()
      await page.getByText("Only admins see payloads").waitFor()
      assert.notInclude(await page.content(), "INV-")
      assert.deepEqual(await page.locator(".page-header button").allInnerTexts(), [])
      await page.goto(`${app.consoleUrl}#/actions?state=failed`)
      await rowsOf(page).getByRole("link").first().click()
      await page.getByText("Fix the error, then retry").waitFor()
      assert.deepEqual(await page.locator(".page-header button").allInnerTexts(), [...buttons])
    }
  })

  it("lists the parked deliveries, which the page of dead letters only mentions", async () => {
    const page = await app.open("/dead-letters")
    await page.getByText("Actions have parked or failed deliveries").waitFor()
    assert.strictEqual(await page.getByRole("table").count(), 0)
    await page.goto(`${app.consoleUrl}#/actions?state=parked`)
    await rowsOf(page).getByText("INV-1042").waitFor()
    assert.strictEqual(await rowsOf(page).count(), 2)
  })

  it("lists only fields such as the invoice if the server lacks the action, and so cannot mask its secrets", async () => {
    const page = await app.open("/actions?action=refund")
    const note = rowsOf(page).getByText("damaged")
    await note.waitFor()
    await page.route("**/graphql", async (route) => {
      const { query } = route.request().postDataJSON()
      if (!query.startsWith("query Actions ")) return route.fallback()
      const actions = (await app.api(query)).actions.map((action: object) => ({ ...action, subscriptions: [] }))
      return route.fulfill({ json: { data: { actions } } })
    })
    await note.waitFor({ state: "detached" })
    await page.getByRole("link", { name: /invoice INV-1042 amount 980.00$/ }).waitFor()
    await page.unrouteAll({ behavior: "ignoreErrors" })
  })

  it("stands for the built-in sink, and shows the payments that keep failing", async () => {
    const page = await app.open("/sinks")
    await page.getByRole("row", { name: /^actions Needs attention actions 5 waiting$/ }).waitFor()
    await page.goto(`${app.consoleUrl}#/sinks/actions`)
    await page.getByRole("row", { name: /^pay 5 waiting 2 succeeded withdrawal.requested \d/ }).waitFor()
    await page.locator("nav [aria-current=page]", { hasText: "Actions" }).waitFor()
    await assertLooksRight(page)
    await press(page, "link", "5 waiting")
    await rowsOf(page).nth(5).waitFor({ state: "detached" })
    await rowsOf(page)
      .filter({ hasText: /after 1 failed attempt, due .*bank is down/ })
      .nth(4)
      .waitFor()
    await press(page, "link", /amount 3$/)
    await page.getByText("Next try").waitFor()
  })

  it("leads from the overview's fault to the right one of two refunds in three clicks, and resolves it", async () => {
    const page = await app.open("/")
    const failed = page.getByRole("link", { name: "Open the failed deliveries: book" })
    assert.strictEqual(await failed.getAttribute("href"), "#/actions?action=book&state=failed")
    await page.getByRole("link", { name: "Open the parked deliveries: refund" }).click()
    await rowsOf(page).getByText(MARKUP).waitFor()
    // The fault of possible duplicates has this cause too, and only its remedy says how to settle them.
    await page.getByRole("list", { name: "Faults" }).getByText("--state parked").first().waitFor()
    await assertLooksRight(page)
    await page.getByRole("link", { name: /invoice INV-1041 amount 25.00/ }).click()
    await page.getByRole("region", { name: "Payload" }).getByText(MARKUP).waitFor()
    await page.getByRole("row", { name: /^bank.refund Unknown/ }).waitFor()
    await assertLooksRight(page)
    await page.getByRole("button", { name: "Resolve" }).click()

    const dialog = page.getByRole("dialog")
    await dialog.getByText("INV-1041").waitFor()
    assert.match(await dialog.innerText(), /approver\s+null/)
    await choose(dialog, "Did the provider carry out the call?", "Yes: continue without sending it")
    await dialog.getByText('{ "receipt": string, "state"?: "paid" | "pending" }').waitFor()
    await assertLooksRight(page)
    await press(dialog, "button", "Resolve")
    await dialog.getByRole("alert").waitFor()
    await fill(dialog, "The provider's result", '{ "receipt": "R7" }')
    await press(dialog, "button", "Resolve")
    await page.getByText("Succeeded", { exact: true }).waitFor()
    await page.locator("h1:focus").waitFor()
    assert.deepEqual(booked, ["INV-1041 R7"])
    assert.sameMembers(sent, ["INV-1041", "INV-1042"])
    assert.strictEqual(await countOf("state: PARKED"), 1)
  })

  it("adds new deliveries at the top by itself, and pages to older ones", async () => {
    const page = await app.open("/actions")
    await choose(page, "Action", "pay")
    await rowsOf(page).first().getByText("amount 7").waitFor()
    for (let amount = 8; amount <= 26; amount++) await withdraw(amount)
    await rowsOf(page).first().getByText("amount 26").waitFor()
    await page.getByRole("button", { name: "Older" }).click()
    await rowsOf(page).first().getByText("amount 1", { exact: true }).waitFor()
  })

  it("warns before a retry of a delivery whose code says that its work may be done", async () => {
    const { id } = (await app.api("{ actionDeliveries(state: FAILED) { nodes { id } } }")).actionDeliveries.nodes[0]
    const page = await app.open(`/actions/${id}`)
    for (const code of ["maybe_duplicate", "crashed", "restored"]) {
      // These codes need other processes or a backup, so the server's answer is given one.
      await page.route("**/graphql", async (route) => {
        const { query, variables } = route.request().postDataJSON()
        if (!query.startsWith("query ActionDelivery(")) return route.fallback()
        const { actionDelivery } = await app.api(query, variables)
        return route.fulfill({ json: { data: { actionDelivery: { ...actionDelivery, state: "PARKED", code } } } })
      })
      // The change of the code has also closed the last question.
      await page.getByText(code, { exact: true }).waitFor()
      await page.getByRole("alertdialog").waitFor({ state: "detached" })
      await page.getByRole("button", { name: "Retry" }).click()
      await page.getByRole("alertdialog").getByText("This can pay twice").waitFor()
    }
    await page.unrouteAll({ behavior: "ignoreErrors" })
  })

  it("retries the failed deliveries of only the chosen action, and warns before it retries a cancelled one", async () => {
    books.areOpen = true
    const page = await app.open("/actions?action=book&state=failed")
    const question = page.getByRole("alertdialog")
    await press(page, "button", "Retry all")
    assert.match(await question.innerText(), /with a new key.*is skipped/s)
    await press(question, "button", "Retry all")
    await page.getByText("No failed deliveries").waitFor()
    await until('action: "book", state: SUCCEEDED', 1)

    await choose(page, "Action", "report")
    await press(page, "link", /order 1$/)
    await press(page, "button", "Cancel delivery")
    await press(question, "button", "Cancel delivery")
    await page.getByText("Cancelled", { exact: true }).waitFor()
    await page.getByRole("button", { name: "Retry" }).click()
    await question.getByText("This can pay twice").waitFor()
    await press(question, "button", "Retry")
    await until('action: "report", state: SUCCEEDED', 1)
  })

  it("says so if a link names no action or delivery", async () => {
    await (await app.open("/actions?action=gone")).getByText("There is no such action").waitFor()
    await (await app.open("/actions/runtime:999")).getByText("There is no such delivery").waitFor()
  })
})

describe("the page Actions after a release has dropped two actions and renamed one", () => {
  const app = useConsole(
    Effect.gen(function* () {
      const [path, feed] = [yield* databaseFile, new ScriptedFeed()]
      const old = yield* startRelease(layerSqlite({ path }), feed, {
        ledgers: { credit: ["usdc"] },
        payers: ["mail", "pay"],
      })
      yield* Effect.all([old.mine(), old.mine("usdc"), old.expectBooked({ credit: 1 }), old.stop])
      const payout = Action.make({ name: "payout", formerly: ["pay"], on: Withdrawal, run: () => Effect.void })
      return { path, tokens: true, pluginDirectories: [], plugins: [scriptedSource(feed)], actions: [payout] }
    }),
  )
  const buttonsOf = (page: Page) => page.getByRole("button", { name: /^Retire / })

  it("shows other names, and no button to a token that is no admin", async () => {
    const page = await app.open("/actions", "operate")
    await page.getByRole("row", { name: /^payout Also named pay / }).waitFor()
    assert.strictEqual(await buttonsOf(page).count(), 0)
  })

  it("shows what retiring cancels, and overrides only a warning that it has shown", async () => {
    for (const _ of [1, 2]) await app.run(Actions.use(({ emit }) => emit(Withdrawal, 1)))
    const page = await app.open("/actions")
    const question = page.getByRole("alertdialog")
    await press(page, "button", "Retire mail")
    await question.getByText("This cancels 2 deliveries").waitFor()
    assert.strictEqual(
      (await app.api("{ actionDeliveries(state: CANCELLED) { totalCount } }")).actionDeliveries.totalCount,
      0,
    )
    await press(question, "button", "Retire")
    await page.getByRole("row", { name: /^mail Retired 2 cancelled/ }).waitFor()
    assert.strictEqual(await buttonsOf(page).count(), 1)
    await assertLooksRight(page)

    await press(page, "button", "Retire credit")
    await question.getByText(/applied matches.*formerly/).waitFor()
    await assertLooksRight(page)
    await press(question, "button", "Retire anyway")
    await page.getByRole("row", { name: /^credit Retired/ }).waitFor()
  })
})

describe("the console of a program without actions or plugins", () => {
  const app = useConsole({ pluginDirectories: [] })

  it("says what to import for a destination, and has no Actions in its navigation", async () => {
    const page = await app.open("/new-sink")
    await page.getByText('import slack from "blockwatcher/plugins/slack"').waitFor()
    await page.goto(`${app.consoleUrl}#/actions`)
    await page.getByText("No actions").waitFor()
    await settled(page)
    assert.strictEqual(await page.getByRole("navigation").getByText("Actions").count(), 0)
  })
})
