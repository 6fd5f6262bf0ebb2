/* `npm run screenshot` writes the README's picture: the demo's first screen, just after a reorg. */
import { join } from "node:path"
import { Effect } from "effect"
import { launchBrowser } from "../support/browser.ts"
import { startDemo } from "./support/demo.ts"

const FILE = process.argv[2] ?? join(import.meta.dirname, "../../docs/console.png")

/** Whether the list is full, and a few of its matches are struck out. */
const IS_TELLING = `document.querySelectorAll(".match-row").length === 8 &&
  [1, 2].includes(document.querySelectorAll(".match-row s").length)`

const main = Effect.gen(function* () {
  const origin = yield* startDemo
  const { context } = yield* launchBrowser
  yield* Effect.promise(async () => {
    const page = await context.newPage()
    await page.setViewportSize({ width: 1280, height: 700 })
    await page.goto(origin)
    const deadline = Date.now() + 300_000
    // The console's CSP forbids the script of `waitForFunction`.
    while (!(await page.evaluate(IS_TELLING))) {
      if (Date.now() > deadline) throw new Error("The overview showed no retraction within five minutes.")
      await page.waitForTimeout(100)
    }
    await page.screenshot({ path: FILE, caret: "initial" })
  })
})

await Effect.runPromise(Effect.scoped(main))
