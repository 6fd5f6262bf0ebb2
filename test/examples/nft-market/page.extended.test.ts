import { rmSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { launchBrowser } from "../../support/browser.ts"
import { freePort } from "../../support/free-port.ts"
import { launchNode, temporaryFolder } from "../../support/process.ts"
import { examplePath } from "../../support/user-files.ts"
import { wait } from "../../support/wait.ts"
import { startMarket } from "./market.ts"

const HOSTILE = `<img src="x" onerror="document.title = 'taken'"><b>mine</b>`

it.live("the page shows the chain's sales as text, through a reorg, a kill and a new database", () =>
  Effect.gen(function* () {
    const market = yield* startMarket
    market.mine({ token: 1, to: 7, sale: { price: 10, note: HOSTILE } }, { token: 2, to: 8 })
    let program = yield* market.launch()
    const { page, untilEqualsChain, untilStatus } = yield* market.openPage
    yield* untilEqualsChain
    expect(yield* wait(() => page.locator("li *").count())).toBe(0)

    market.mine({ token: 2, to: 9, sale: { price: 20, note: "retracted while the page is connected" } })
    yield* untilEqualsChain
    market.reorganise(1)
    market.mine({ token: 2, to: 7, sale: { price: 30, note: "retracted while the server is down" } })
    yield* untilEqualsChain

    yield* program.kill
    yield* untilStatus("Reconnecting")
    market.reorganise(1)
    market.mine({ token: 1, to: 8, sale: { price: 40, note: "never retracted, because its database is lost" } })
    program = yield* market.launch()
    yield* untilEqualsChain

    yield* program.kill
    rmSync(join(market.cwd, "data"), { recursive: true })
    market.reorganise(1)
    yield* market.launch()
    yield* untilStatus("Live")
    market.mine({ token: 3, to: 9, sale: { price: 50, note: "" } })
    yield* untilEqualsChain
    expect(yield* wait(() => page.title())).toBe("Sales")

    const wrongToken = (url: string) => url.replace("storefront-public-token", "revoked")
    yield* wait(() =>
      page.route(/subscribe_token/, (route) => route.continue({ url: wrongToken(route.request().url()) })),
    )
    yield* wait(() => page.reload())
    yield* untilStatus("does not accept this page's token")
  }),
)

it.live("the page replaces a connection that stalls without closing", () =>
  Effect.gen(function* () {
    const market = yield* startMarket
    const program = yield* market.launch()
    const { page, untilEqualsChain, untilStatus } = yield* market.openPage
    yield* wait(() => page.clock.install())
    yield* wait(() => page.reload())
    yield* untilStatus("Live")

    yield* program.signal("SIGSTOP")
    yield* wait(() => page.clock.runFor(26_000))
    yield* untilStatus("Reconnecting")
    yield* program.signal("SIGCONT")
    market.mine({ token: 1, to: 7, sale: { price: 10, note: "sold meanwhile" } })
    yield* untilEqualsChain
  }),
)

it.live("one command shows a sale in the page", () =>
  Effect.gen(function* () {
    const env = { BLOCKWATCHER_PORT: `${yield* wait(freePort)}` }
    const demo = yield* launchNode(["--conditions=blockwatcher-source", examplePath("nft-market/demo.ts")], {
      cwd: yield* temporaryFolder,
      env,
    })
    const link = () => /file:\S+/.exec(demo.output.stdout)?.[0]
    yield* demo.waitUntil("it prints the page's address", () => link() !== undefined)
    expect(link()).toContain(env.BLOCKWATCHER_PORT)
    const { context } = yield* launchBrowser
    yield* wait(async () => {
      const page = await context.newPage()
      await page.goto(link()!)
      await page.getByRole("listitem").filter({ hasText: "sold to" }).first().waitFor()
    })
  }),
)
