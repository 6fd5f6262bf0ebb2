/* `npm run screenshot` writes the README's picture of the overview. */
import { join } from "node:path"
import { Effect, Logger } from "effect"
import { settled } from "./support/looks.ts"
import { realisticScene } from "./support/scenes.ts"

const FILE = process.argv[2] ?? join(import.meta.dirname, "../../docs/console.png")

/** How long the page is open before the picture, so that its plots of lag have points. */
const WATCH = "32 seconds"

const main = Effect.gen(function* () {
  const app = yield* realisticScene
  const route = `{ id: "faults", match: { severity: [CRITICAL] }, sinks: ["on-call"], faults: true }`
  yield* Effect.promise(() => app.api(`mutation { putRoute(input: ${route}) { id } }`))
  const page = yield* Effect.promise(() => app.open("/"))
  yield* Effect.promise(() => page.setViewportSize({ width: 1280, height: 740 }))
  yield* Effect.sleep(WATCH)
  yield* Effect.promise(() => settled(page).then(() => page.screenshot({ path: FILE, caret: "initial" })))
  const troubles = app.takeTroubles()
  if (troubles.length > 0) yield* Effect.die(new Error(troubles.join("\n")))
})

await Effect.runPromise(main.pipe(Effect.scoped, Effect.provide(Logger.layer([]))))
