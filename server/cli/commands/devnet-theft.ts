import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { USUAL_PORT } from "../../devnet/address.ts"
import { failed } from "../client/command-failed.ts"
import { withHelp } from "../terminal/help.ts"

export const devnetTheft = Command.make(
  "devnet-theft",
  {
    // Not a URL, so that the command cannot be pointed at another host.
    port: Flag.Int("port").pipe(
      Flag.withDescription(`The port of the demo's node on 127.0.0.1 (default ${USUAL_PORT}).`),
      Flag.withDefault(USUAL_PORT),
    ),
  },
  Effect.fnUntraced(function* ({ port }) {
    if (port < 1 || port > 65_535) return yield* failed("--port must be from 1 to 65535")
    const { stageTheft } = yield* Effect.promise(() => import("../../devnet/theft.ts"))
    yield* stageTheft(port)
  }),
).pipe(
  withHelp({
    summary: "Sets off a theft in the running demo, so that you can see an alarm.",
    examples: ["devnet-theft"],
  }),
)
