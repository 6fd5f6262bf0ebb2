/* Runs the examples of `EventsPlugin`, loaded from a folder without packages. */
import { Effect } from "effect"
import type { EgressPolicy } from "../../../../core/index.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { networkNow, startRuntime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { Ledger } from "./harness.ts"

interface Options {
  readonly egress?: EgressPolicy
  /** The files of the folder of plugins. */
  readonly files: Record<string, string>
}

/** Starts a runtime with the network `test`, whose monitor delivers to a ledger. */
export const follow = Effect.fnUntraced(function* (
  module: string,
  url: string,
  monitor: object,
  { egress, files }: Options,
) {
  const folder = yield* temporaryFolder
  const ledger = new Ledger()
  yield* writeFiles(folder, files)
  const runtime = yield* startRuntime({
    pluginDirectories: [folder],
    ...(egress && { egress }),
    resources: {
      networks: [{ id: "test", module, config: { url, start: "earliest", poll_interval_ms: 10 } }],
      monitors: [{ ...monitor, network: "test", sinks: ["ledger"] }],
      sinks: [ledger.sink(() => true)],
    },
  })
  const holds = (field: string, values: ReadonlyArray<number>) =>
    waitFor(
      `${values} stand`,
      Effect.sync(() => Array.from(ledger.standing.values(), (event) => event[field])),
      (now) => `${now.toSorted()}` === `${values.toSorted()}`,
    )
  return { runtime, ledger, holds, network: networkNow(runtime, "test") }
})
