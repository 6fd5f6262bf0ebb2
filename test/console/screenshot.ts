/* `npm run screenshot` writes the README's picture of a theft. */
import { join } from "node:path"
import { Effect, Logger } from "effect"
import { THIEF } from "../support/constants.ts"
import { settled } from "./support/looks.ts"
import { reserveScene } from "./support/stories.ts"

const FILE = process.argv[2] ?? join(import.meta.dirname, "../../docs/console.png")

const main = Effect.gen(function* () {
  const app = yield* reserveScene(16, "Reserve")
  const theft = yield* app.withdraw(THIEF, 93)
  const link = yield* app.linkTo("funds-leaving", theft)
  for (let i = 0; i < 3; i++) yield* app.sample(50)
  yield* Effect.promise(async () => {
    const page = await app.open(link)
    await page.setViewportSize({ width: 1280, height: 640 })
    await page.getByRole("slider").waitFor()
    await settled(page)
    await page.screenshot({ path: FILE, caret: "initial" })
  })
  const troubles = app.takeTroubles()
  if (troubles.length > 0) yield* Effect.die(new Error(troubles.join("\n")))
})

await Effect.runPromise(main.pipe(Effect.scoped, Effect.provide(Logger.layer([]))))
