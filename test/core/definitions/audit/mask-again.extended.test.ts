import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { AuditLog } from "../../../../core/index.ts"
import type { AuditRow } from "../../../../core/storage/operations/audit.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { databaseFile, startProcess } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"

const pluginNamed = (name: string) => `import { Effect, Schema } from "effect"
import { SinkPlugin } from "blockwatcher/plugin"
export default SinkPlugin.make({
  name: "${name}",
  config: Schema.Struct({ room: Schema.String, token: Schema.RedactedFromValue(Schema.String) }),
  make: () => Effect.succeed({ deliver: () => Effect.void }),
})`

const secretOf = (module: string) => `the secret of ${module}`

/** The entry of a changed sink, as 0.7.0 stored it. */
const entryOf = (module: string, token = secretOf(module)): AuditRow => {
  const sink = (room: string) => ({ id: "chat", module, config: { room, token } })
  return {
    id: module,
    time: Date.now(),
    actor: "ann",
    operation: "putSink",
    kind: "sink",
    resource: "chat",
    details: JSON.stringify({ arguments: {}, before: sink("lobby"), after: sink("ops") }),
    outcome: "SUCCEEDED",
    code: null,
    noEffect: false,
  }
}

it.live(
  "a secret in an old audit entry is masked in the table once its plugin is loaded, and the rest of its config stays",
  () =>
    Effect.gen(function* () {
      const [path, folder] = [yield* databaseFile, yield* temporaryFolder]
      const earlier = yield* startProcess(path, {})
      yield* earlier.storage.putAuditRow(entryOf("late"))
      // The next entry is on a later page.
      for (let i = 0; i < 250; i++)
        yield* earlier.storage.putAuditRow({ ...entryOf("late"), id: `${i}`, kind: "monitor", details: "{}" })
      yield* earlier.storage.putAuditRow(entryOf("loaded"))
      yield* earlier.close

      yield* writeFiles(folder, { "loaded.ts": pluginNamed("loaded") })
      const { runtime, storage } = yield* startProcess(path, { pluginDirectories: [folder], reloadPlugins: true })
      const storedOf = (module: string) =>
        Effect.map(
          storage.auditRows({ by: null, changesOnly: true }, { before: 1e9, limit: 1_000 }),
          (rows) => rows.find(({ id }) => id === module)!.details,
        )
      const untilMasked = (module: string) =>
        waitFor(`${module} is masked`, storedOf(module), (details) => details === entryOf(module, "***").details)

      yield* untilMasked("loaded")
      assert.strictEqual(yield* storedOf("late"), entryOf("late").details)
      const { entries } = yield* Context.get(runtime, AuditLog).entries({ last: 1_000 })
      assert.deepNestedInclude(entries[0], { "after.config": { room: "***", token: "***" } })

      yield* writeFiles(folder, { "late.ts": pluginNamed("late") })
      yield* untilMasked("late")
    }),
)
