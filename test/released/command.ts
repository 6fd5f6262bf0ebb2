import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { launchNode, temporaryFolder } from "../support/process.ts"
import { distinct } from "./shapes.ts"

type Variables = Readonly<Record<string, string>>

/** The root of today's checkout. */
export const TODAY = join(import.meta.dirname, "../..")

const readManifest = (root: string): { bin: { blockwatcher: string }; exports: object; scripts: object } =>
  JSON.parse(readFileSync(join(root, "package.json"), "utf8"))

/** Starts the command of the checkout at `root`. */
export const launch = Effect.fnUntraced(function* (root: string, args: ReadonlyArray<string>, env: Variables) {
  return yield* launchNode([join(root, readManifest(root).bin.blockwatcher), ...args], {
    cwd: yield* temporaryFolder,
    env,
  })
})

/** Runs the command of the checkout at `root`, and returns its output. */
export const runCommand = Effect.fnUntraced(function* (
  root: string,
  args: ReadonlyArray<string>,
  env: Variables,
  exitCode: number,
) {
  const { ended, output } = yield* launch(root, args, env)
  assert.equal(yield* ended, exitCode, output.stdout + output.stderr)
  return output.stdout + output.stderr
})

/** The completion script lists every command, flag and choice in one run. */
export const commands = Effect.fnUntraced(function* (root: string) {
  const script = yield* runCommand(root, ["--completions", "fish"], {}, 0)
  const found = script.split("\n").flatMap((line) => {
    const path = [...line.matchAll(/(?<!not )__fish_seen_subcommand_from ([\w-]+)/g)].map(([, name]) => name)
    const flag = /' -l ([\w-]+)/.exec(line)?.[1]
    const command = ["blockwatcher", ...path, ...(flag === undefined ? [] : [`--${flag}`])].join(" ")
    const choices = / -r -f -a '([^']*)'$/.exec(line)?.[1]?.split(" ") ?? []
    return [command].concat(choices.map((choice) => `${command} ${choice}`))
  })
  return distinct([...found, ...Object.keys(readManifest(root).scripts).map((name) => `npm run ${name}`)])
})
