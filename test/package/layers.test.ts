import { spawnSync } from "node:child_process"
import { cpSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { temporaryFolder, writeFiles } from "../support/process.ts"

const root = join(import.meta.dirname, "../..")

const REFUSED = {
  "client/runtime.ts": `export type { A } from "../core/model/a.ts"`,
  "client/node.ts": `export * from "node:crypto"`,
  "core/base/up.ts": `export type { A } from "../model/a.ts"`,
  "core/flow/delivery/sibling.ts": `export * from "../pipeline/a.ts"`,
  "core/storage/sqlite/lazy.ts": `export const a = import("../../services/a.ts")`,
  "core/actions/store/up.ts": `export * from "../runner/a.ts"`,
  "core/actions/runner/root.ts": `export * from "../layer.ts"`,
  "core/services/server.ts": `export * from "../../server/a.ts"`,
  "core/services/chain.ts": `export * from "viem"`,
  "core/runtime/engine/alarms.ts": `export * from "../../alarms/watches/a.ts"`,
  "core/services/health/alarms.ts": `export type { A } from "../../alarms/presets/a.ts"`,
  "core/services/runtime-layer.ts": `export * from "../alarms/watches/other-target.ts"`,
  "core/unlisted/a.ts": `export * from "../model/a.ts"`,
  "core/model/one.ts": `import type { B } from "./other.ts"\nexport type A = [B]`,
  "core/model/other.ts": `import type { A } from "./one.ts"\nexport type B = [A]`,
  "plugins/sinks/log/private.ts": `export * from "../../../core/plugin/build.ts"`,
  "plugins/sinks/log/neighbour.ts": `export * from "../webhook/index.ts"`,
  "plugins/sources/evm-rpc/wire/up.ts": `export * from "../rpc/a.ts"`,
  "plugins/sources/evm-rpc/following/knowledge.ts": `export * from "../standards/a.ts"`,
  "plugins/sources/evm-rpc/following/head/lazy.ts": `export const a = import("../../queues/safe/a.ts")`,
  "plugins/sources/evm-rpc/routing/type.ts": `export type { A } from "../wording/a.ts"`,
  "plugins/sources/evm-rpc/config.ts": `export * from "./presets/a.ts"`,
  // An exception holds for one file and one target, and does not lift the other rules.
  "plugins/sources/evm-rpc/sampling/other-file.ts": `export * from "./queues/lister.ts"`,
  "plugins/sources/evm-rpc/sampling/notes.ts": `export * from "../queues/other-target.ts"`,
  "plugins/sources/evm-rpc/reading/questions.ts": `export * from "../following/a.ts"`,
  "server/graphql/past-entry.ts": `export * from "../../core/services/resources.ts"`,
  "server/cli/lazily-past-entry.ts": `export const a = import("../../core/storage/backup/restore.ts")`,
  "server/console/app/server.ts": `export * from "../serve.ts"`,
  "server/console/browser.ts": `export * from "./app/a.ts"`,
}

const ACCEPTED = {
  "core/flow/pipeline/down.ts": `export * from "../delivery/a.ts"`,
  "core/actions/runner/down.ts": `export * from "../store/a.ts"`,
  "core/alarms/watches/down.ts": `export * from "../../runtime/engine/a.ts"`,
  "core/services/seeds/layer.ts": `export * from "../../alarms/watches/adoption.ts"`,
  "core/storage/sqlite/own.ts": `export * from "../a.ts"`,
  "server/graphql/entry.ts": `export * from "../../core/services/for-server.ts"`,
  "plugins/sinks/log/public.ts": `export * from "../../../core/plugin/index.ts"`,
  "plugins/sources/evm-rpc/index.ts": `export * from "./presets/a.ts"`,
  "plugins/sources/evm-rpc/inspection/reader.ts": `export * from "../reading/a.ts"`,
  "plugins/sources/evm-rpc/sampling/queues/knowledge.ts": `export * from "../../queues/a.ts"`,
  "plugins/sources/evm-rpc/sampling/sampler.ts": `export * from "./queues/lister.ts"`,
}

it.live("the linter refuses cycles, and imports that point the wrong way", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, { ...REFUSED, ...ACCEPTED, "package.json": { type: "module" } })
    for (const file of ["oxlint.config.ts", "tools/layers.ts"]) cpSync(join(root, file), join(cwd, file))
    symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"))
    const args = ["node_modules/oxlint/bin/oxlint", "--format", "json", "client", "core", "plugins", "server"]
    const { diagnostics } = JSON.parse(spawnSync(process.execPath, args, { cwd, encoding: "utf8" }).stdout)
    assert.sameMembers(
      diagnostics.map(({ filename }: { readonly filename: string }) => filename),
      Object.keys(REFUSED),
    )
  }),
)
