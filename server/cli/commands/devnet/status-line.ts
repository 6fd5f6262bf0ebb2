import { Effect, Schedule } from "effect"
import { Feed, Resources } from "../../../../core/index.ts"
import { backgroundJob } from "../../../../core/plugin/for-server.ts"
import { StatusLine } from "../../../logging/status-line.ts"
import { oneLine } from "../../terminal/table.ts"

const statusOf = Effect.fnUntraced(function* (consoleUrl: string) {
  const worst = (yield* (yield* Feed).firing(1)).groups[0]?.alerts[0]
  if (worst === undefined) return `open ${consoleUrl} in a browser; Ctrl-C stops`
  const { title } = yield* (yield* Resources).message(worst)
  return `ALERT: ${oneLine(title)}; open ${consoleUrl}`
})

/** Keeps the console's address below the demo's log, with the worst open alert, which the traffic would scroll away. */
export const keepStatusLine = (consoleUrl: string) => {
  const showUntilChanged = Effect.gen(function* () {
    const shown = yield* statusOf(consoleUrl)
    yield* StatusLine.use((pin) => pin(shown))
    yield* Effect.repeat(statusOf(consoleUrl), { while: (now) => now === shown, schedule: Schedule.spaced("1 second") })
  })
  return backgroundJob("show the demo's status line", Effect.scoped(showUntilChanged))
}
