import { mkdirSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { filesOf, KINDS } from "../../../server/cli/commands/plugin/templates.ts"
import { launchProgram, temporaryFolder, writeFiles } from "../../support/process.ts"

const root = join(import.meta.dirname, "../../..")

/** The settings that the manual gives. The last two find this checkout's sources and Node's types. */
const compilerOptions = {
  strict: true,
  module: "nodenext",
  target: "esnext",
  skipLibCheck: true,
  noEmit: true,
  allowImportingTsExtensions: true,
  types: ["node"],
  customConditions: ["blockwatcher-source"],
  typeRoots: [join(root, "node_modules/@types")],
}

it.live("every template of `plugin new` compiles, with its test", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    for (const kind of KINDS) yield* writeFiles(join(cwd, kind), filesOf(kind, `my-${kind}`))
    // The wrong file proves that the compiler got as far as checking types.
    yield* writeFiles(cwd, {
      "wrong.mts": `export const wrong: number = "text"`,
      "tsconfig.json": { compilerOptions, include: [...KINDS, "wrong.mts"] },
    })
    mkdirSync(join(cwd, "node_modules"))
    symlinkSync(root, join(cwd, "node_modules/blockwatcher"))
    for (const name of ["effect", "viem"])
      symlinkSync(join(root, "node_modules", name), join(cwd, "node_modules", name))
    const tsc = [process.execPath, join(root, "node_modules/typescript/bin/tsc")]
    const { ended, output } = yield* launchProgram(tsc, { cwd, env: {} })
    yield* ended
    // Users get declarations instead of the sources outside this folder, which need stricter settings.
    const errors = output.stdout.split("\n").filter((line) => /^\w.*error TS/.test(line))
    assert.deepStrictEqual(errors, ["wrong.mts(1,14): error TS2322: Type 'string' is not assignable to type 'number'."])
  }),
)
