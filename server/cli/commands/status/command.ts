import { Clock, Effect } from "effect"
import { Command } from "effect/cli"
import { counted } from "../../../../core/base/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { common, print } from "../../client/command.ts"
import { withHelp } from "../../terminal/help.ts"
import { outputWidth } from "../../terminal/width.ts"
import { jsonOf, loudAlerts, readStatus } from "./read.ts"
import { screenOf } from "./screen.ts"

export const status = Command.make(
  "status",
  common,
  Effect.fnUntraced(function* ({ url, json }) {
    const found = yield* readStatus(url)
    yield* print(json, jsonOf(found), screenOf(found, yield* Clock.currentTimeMillis, outputWidth()))
    const counts = [
      [found.faults.length, "fault"],
      [loudAlerts(found), "open alert"],
    ] as const
    const reasons = counts.flatMap(([count, noun]) => (count === 0 ? [] : [counted(count, noun)]))
    if (reasons.length > 0) return yield* failed(`needs attention: ${reasons.join(" and ")}`)
  }),
).pipe(
  withHelp({
    summary: "Shows the networks, sinks, open alerts and faults.",
    details:
      "It exits with 1 for a fault, or for an open alert that is not silenced. Unacknowledged critical matches don't affect the exit code, and neither does having no enabled monitor. A script can find both in --json.",
    examples: ["status"],
  }),
)
