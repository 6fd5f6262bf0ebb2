import * as NodeServices from "@effect/platform-node/NodeServices"
import { ConfigProvider, Effect, Layer } from "effect"
import { Command } from "effect/cli"
import { actions } from "./actions.ts"
import { check } from "./check.ts"
import { deadLetters } from "./dead-letters.ts"
import { devnet } from "./devnet.ts"
import { loadDotEnv } from "./dot-env.ts"
import { loggingLayer } from "./logging.ts"
import { backup, downgrade, restore, vacuum } from "./maintenance.ts"
import { version } from "../package.ts"
import { plugin } from "./plugin.ts"
import { recheck } from "./recheck.ts"
import { rewind } from "./rewind.ts"
import { runMain } from "./run-main.ts"
import { serve } from "./serve.ts"
import { usageLayer } from "./usage.ts"

// Not through the log: the file can configure the log, and some commands print JSON.
for (const warning of loadDotEnv()) console.error(`blockwatcher: ${warning}`)

Command.make("blockwatcher").pipe(
  Command.withDescription("Watches chains and delivers what matches, at least once."),
  Command.withSubcommands([
    serve,
    devnet,
    check,
    plugin,
    deadLetters,
    actions,
    recheck,
    rewind,
    backup,
    restore,
    downgrade,
    vacuum,
  ]),
  Command.run({ version }),
  Effect.provide(
    Layer.mergeAll(
      NodeServices.layer,
      loggingLayer,
      usageLayer,
      ConfigProvider.layer(ConfigProvider.fromEnv({ preserveEmptyStrings: true })),
    ),
  ),
  runMain,
)
