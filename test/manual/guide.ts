/*
 * Follows a page of the manual as a reader would: it saves the page's files in an empty project, runs the page's
 * commands, and compares what they print with what the page shows.
 */
import { chmodSync, mkdirSync, symlinkSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import { Effect } from "effect"
import { assert } from "vitest"
import { COMPILE_CACHE, fromBundle } from "../support/bundle/bundled.ts"
import { filesOf } from "../support/code-blocks.ts"
import { BIN, launchProgram, temporaryFolder, writeFiles } from "../support/process.ts"

const root = join(import.meta.dirname, "../..")

type Variables = Readonly<Record<string, string>>

/** The `node` of a project. It loads blockwatcher from this checkout's sources, whatever is in `dist/`. */
const nodeScript = (): string => {
  const command = [process.execPath, "--conditions=blockwatcher-source", ...fromBundle()]
  return `#!/bin/sh\nexec ${command.map((word) => `'${word}'`).join(" ")} "$@"\n`
}

/**
 * Makes a project that has blockwatcher, the checkout's other packages, and the files that these pages print.
 *
 * @param adapt changes each file and script, for example to replace a fixed port with a free one
 */
export const makeProject = Effect.fnUntraced(function* (
  pages: ReadonlyArray<string>,
  { env = {}, adapt = (code) => code }: { readonly env?: Variables; readonly adapt?: (code: string) => string } = {},
) {
  const parent = yield* temporaryFolder
  const cwd = join(parent, "project")
  mkdirSync(join(cwd, "node_modules"), { recursive: true })
  symlinkSync(root, join(cwd, "node_modules/blockwatcher"))
  symlinkSync(join(root, "node_modules"), join(parent, "node_modules"))

  // The real npx would not pass on a signal.
  const commands = {
    "bin/node": nodeScript(),
    "bin/npx": '#!/bin/sh\nexec "$@"\n',
    "bin/blockwatcher": `#!/bin/sh\nexec node '${BIN}' "$@"\n`,
  }
  yield* writeFiles(parent, commands)
  for (const path of Object.keys(commands)) chmodSync(join(parent, path), 0o755)

  const files = pages.flatMap(filesOf).map(({ file, code }) => [file, adapt(code)])
  yield* writeFiles(cwd, { "package.json": { type: "module" }, ...Object.fromEntries(files) })

  const PATH = [join(parent, "bin"), dirname(process.execPath), process.env["PATH"]].join(delimiter)

  /** Starts a shell script in the project, and does not wait for it. */
  const start = (script: string, more: Variables = {}) =>
    launchProgram(["bash", "-ec", adapt(script)], {
      cwd,
      env: { PATH, NO_COLOR: "1", NODE_COMPILE_CACHE: COMPILE_CACHE, ...env, ...more },
    })

  /** Runs a shell script to its end, checks its exit code, and returns both of its outputs as a terminal shows them. */
  const run = Effect.fnUntraced(function* (script: string, options: { exitCode?: number; env?: Variables } = {}) {
    const { ended, output } = yield* start(`exec 2>&1\n${script}`, options.env)
    assert.strictEqual(yield* ended, options.exitCode ?? 0, `${script}\n${output.stdout}`)
    return output.stdout
  }, Effect.scoped)

  return { cwd, start, run }
})

/** What differs from run to run: times, durations, ports, the numbers of fibers, and hashes or ids. */
const VARYING = [
  /\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z?/,
  /\b\d\d:\d\d:\d\d(?:\.\d+)?/,
  /\b\d+(?:\.\d+)? ?m?s\b/,
  /(?<=127\.0\.0\.1:|localhost:|#)\d+/,
  /\b(?:0x)?[\da-f]{64}\b/,
  /\b(?:0x)?[\da-f]{6,}…/,
]

const ANY_VARYING = new RegExp(VARYING.map(({ source }) => source).join("|"))

const escape = (text: string) => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&")

const withSingleSpaces = (text: string) => text.trim().replaceAll(/\s+/g, " ")

/** The pattern of a line that a page shows. In it, `…` stands for any text. */
const patternOf = (line: string): RegExp => {
  const fixedParts = withSingleSpaces(line)
    .split(ANY_VARYING)
    .flatMap((part) => part.split("…"))
  return new RegExp(fixedParts.map(escape).join(".*?"))
}

/** The first line of `shown` that is not in `output` after the lines before it. A page may leave out or rewrap lines. */
export const firstMissingLine = (output: string, shown: string): string | undefined => {
  let rest = withSingleSpaces(output)
  for (const line of shown.split("\n").filter((one) => one.trim() !== "")) {
    const found = patternOf(line).exec(rest)
    if (found === null) return line
    rest = rest.slice(found.index + found[0].length)
  }
  return undefined
}

/** Checks that a program has really printed the output that a page shows. */
export const assertShows = (output: string, shown: string): void =>
  assert.isUndefined(firstMissingLine(output, shown), `the page shows a line that is not in this output:\n${output}`)
