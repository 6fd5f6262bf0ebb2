/* The pages of a loss tell what happened: each link opens what stands beside it, and the numbers add up. */
import { text } from "node:stream/consumers"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Page } from "playwright-core"
import { paths } from "../../server/console/app/shell/paths.ts"
import { RESERVE_ADDRESS } from "../../server/devnet/reserve.ts"
import { TOKEN_ADDRESS } from "../../server/devnet/token.ts"
import { THIEF, usd, WALLET } from "../support/constants.ts"
import { wait, waitFor } from "../support/wait.ts"
import { reserveScene } from "./support/stories.ts"

const sees = (page: Page, shown: string | RegExp) => wait(() => page.getByText(shown).first().waitFor())

it.live("each step of a loss opens its own transaction, and the download counts the loss once", () =>
  Effect.gen(function* () {
    const app = yield* reserveScene(0, "Reserve")
    const first = yield* app.withdraw(THIEF, 30)
    const link = yield* app.linkTo("funds-leaving", first)
    const second = yield* app.withdraw(WALLET, 60)
    yield* app.linkTo("funds-leaving", second)

    yield* wait(async () => {
      const page = await app.open(link)
      await page.getByText("−360,000 DEVD").waitFor()
      const pages = [first, second].map((hash) => `#${paths.transaction("devnet", hash)}`)
      const button = page.getByRole("link", { name: "See what the transaction did" })
      assert.strictEqual(await button.getAttribute("href"), pages[0])
      const listed = await page.getByRole("list", { name: "Its transactions" }).getByRole("link").all()
      assert.deepEqual(await Promise.all(listed.map((one) => one.getAttribute("href"))), pages)
    })

    yield* wait(async () => {
      const page = await app.open("/matches")
      await page.getByRole("button", { name: "Download" }).click()
      const [file] = await Promise.all([
        page.waitForEvent("download"),
        page.getByRole("button", { name: "Save CSV" }).click(),
      ])
      const amounts = (await text(await file.createReadStream())).matchAll(/,(\d+),DEVD,0x\w{40}\r\n/g)
      assert.deepEqual(
        Array.from(amounts, ([, amount]) => amount),
        ["360000"],
      )
    })
    assert.deepEqual(app.takeTroubles(), [])
  }),
)

it.live("an unrelated theft does not replace a retracted alarm", () =>
  Effect.gen(function* () {
    const app = yield* reserveScene(0, "Reserve")
    const before = yield* wait(() => app.chain.client.snapshot())
    const link = yield* app.linkTo("funds-leaving", yield* app.withdraw(THIEF, 50))
    yield* wait(() => app.chain.client.revert({ id: before }))
    for (let i = 0; i < 6; i++) yield* app.sample()
    yield* app.linkTo("funds-leaving", yield* app.withdraw(WALLET, 70))

    yield* wait(async () => {
      const page = await app.context.newPage()
      const searched = page.waitForResponse((answer) => !!answer.request().postData()?.includes("SuccessorCandidates"))
      await page.goto(`${app.consoleUrl}#${link}`)
      await (await searched).finished()
      await page.getByText("−250,000 DEVD").waitFor()
      await page.getByText("It no longer holds").waitFor()
      assert.strictEqual(await page.getByText("another has replaced it").count(), 0)
    })
  }),
)

it.live("a resolved alarm shows when it was resolved, and says that first", () =>
  Effect.gen(function* () {
    const app = yield* reserveScene(0, "Reserve")
    const link = yield* app.linkTo("funds-leaving", yield* app.withdraw(THIEF, 90))
    yield* wait(() => app.contracts.send(TOKEN_ADDRESS, "transfer(address,uint256)", RESERVE_ADDRESS, usd(450_000)))
    const query = `query ($id: ID!) { match(id: $id) { resolution { id time } } }`
    const resolution = wait<{ id: string; time: string }>(
      async () => (await app.api(query, { id: link.split("/").at(-1) })).match.resolution,
    )
    const { id, time } = yield* waitFor("it is resolved", Effect.andThen(app.sample(240), resolution), Boolean)

    const page = yield* wait(() => app.open("/"))
    const row = page
      .getByRole("region", { name: "Needs attention" })
      .getByRole("listitem")
      .filter({ hasText: "Resolved" })
    assert.strictEqual(yield* wait(() => row.locator("time").first().getAttribute("datetime")), time)

    yield* wait(() => page.goto(`${app.consoleUrl}#${paths.match(id)}`))
    yield* sees(page, "−450,000 DEVD")
    const picture = yield* wait(() => page.getByRole("region", { name: "The loss" }).innerText())
    assert.match(picture, /^Resolved/)
    assert.notInclude(picture, "Critical")
  }),
)
