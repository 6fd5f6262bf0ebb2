import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { programPath } from "../../support/programs.ts"

const root = join(import.meta.dirname, "../../..")

/** The settings that the manual gives. */
const CONFIG = { scalars: { BigInt: "string", DateTime: "string", JSON: "unknown" } }

const PROGRAM = `
  import type { MonitorUpdateInput, NetworkInput, SinkInput } from "./api"
  export const network: NetworkInput = { id: "main", plugin: { evm_rpc: { chain_id: 1, urls: ["env:RPC_URL"] } } }
  export const monitor: MonitorUpdateInput = { id: "m", gate: { by: null }, select: { evm_rpc: { block: {} } } }
  // @ts-expect-error
  export const sink: SinkInput = { id: "hook", plugin: { webhook: { uri: "env:HOOK_URL" } } }
`

it.live("what GraphQL Code Generator makes of schema.graphql compiles, and types the keys of plugins", () =>
  Effect.gen(function* () {
    const generator = createRequire(join(programPath("graphql-codegen"), "package.json"))
    const schema = generator("graphql").buildSchema(readFileSync(join(root, "schema.graphql"), "utf8"))
    const { prepend, content } = generator("@graphql-codegen/typescript").plugin(schema, [], CONFIG)
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, { "api.ts": [...prepend, content].join("\n"), "program.ts": PROGRAM })
    const tsc = [join(root, "node_modules/typescript/bin/tsc"), "--strict", "--noEmit", "program.ts"]
    const { status, stdout } = spawnSync(process.execPath, tsc, { cwd, encoding: "utf8" })
    assert.strictEqual(status, 0, stdout)
  }),
)
