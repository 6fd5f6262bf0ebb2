/*
 * Follows a page of the manual as a reader would: it saves the page's files in an empty project, runs the page's
 * commands, and compares what they print with what the page shows.
 */
import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import { Effect } from "effect"
import { assert } from "vitest"
import { COMPILE_CACHE, fromBundle } from "../support/bundle/bundled.ts"
import { codeBlocks } from "../support/code-blocks.ts"
import { freePort } from "../support/free-port.ts"
import { BIN, launchProgram, temporaryFolder, type Variables, writeFiles } from "../support/process.ts"
import { projectFiles } from "../support/user-files.ts"

const root = join(import.meta.dirname, "../..")

export type { Variables }

/** Replaces every occurrence of a text, or what a pattern matches. `$` has no special meaning in `after`. */
export type Replacement = readonly [before: string | RegExp, after: string]

/** Keeps a network with Ethereum's chain id from asking Sourcify for ABIs. */
export const NO_SOURCIFY: Replacement = ["chain_id: 1,", "chain_id: 1, abi_services: false,"]

export const FAST_POLLING: Replacement = ["chain_id: 1,", "chain_id: 1, poll_interval_ms: 100,"]

/** The ports that the pages name. Another program on the machine may be using them. */
const FIXED_PORT = /\b(?:3000|4000|4001|5001|8080|8545|9000)\b/

const contains = (code: string, part: string | RegExp) =>
  typeof part === "string" ? code.includes(part) : code.search(part) !== -1

/** Replaces the first occurrence of a text, and fails if there is none. */
export const replaced = (code: string, before: string | RegExp, after: string): string => {
  assert.isTrue(contains(code, before), `${before} is not in this code:\n${code}`)
  return code.replace(before, () => after)
}

const replaceIn = (code: string, [before, after]: Replacement) =>
  typeof before === "string" ? code.replaceAll(before, () => after) : code.replace(before, () => after)

/** Applies the replacements to a file or script, and fails if they leave one of its fixed ports. */
const adapted = (code: string, replacements: ReadonlyArray<Replacement>): string => {
  // The new text is not checked, because the demo's own chain gets port 8545 if that is free.
  const untouched = replacements.reduce((rest, [before]) => replaceIn(rest, [before, " "]), code)
  assert.notMatch(untouched, FIXED_PORT, `replace the fixed port in this code with a free one:\n${code}`)
  return replacements.reduce(replaceIn, code)
}

interface ProjectOptions {
  readonly env?: Variables
  /** The value of `BLOCKWATCHER_PORT`. By default it is a free port. */
  readonly port?: number
  /** Changes each file and script. Each replacement must match in a file or shell block of the pages. */
  readonly adapt?: ReadonlyArray<Replacement>
}

/** The `node` of a project. It loads blockwatcher from this checkout's sources, whatever is in `dist/`. */
const nodeScript = (): string => {
  const command = [process.execPath, "--conditions=blockwatcher-source", ...fromBundle()]
  return `#!/bin/sh\nexec ${command.map((word) => `'${word}'`).join(" ")} "$@"\n`
}

/** Makes a project that has blockwatcher, the checkout's other packages, and the files that these pages print. */
export const makeProject = Effect.fnUntraced(function* (
  pages: ReadonlyArray<string>,
  { env = {}, port, adapt = [] }: ProjectOptions = {},
) {
  const files = pages.flatMap(projectFiles)
  const scripts = codeBlocks("sh").filter(({ place }) => pages.some((page) => place.startsWith(`${page}:`)))
  for (const [before] of adapt) {
    const isFound = [...files, ...scripts].some(({ code }) => contains(code, before))
    assert.isTrue(isFound, `${before} is in no file or script of ${pages.join(", ")}`)
  }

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

  const contents = files.map(({ file, code }) => [file, adapted(code, adapt)])
  yield* writeFiles(cwd, { "package.json": { type: "module" }, ...Object.fromEntries(contents) })

  const PATH = [join(parent, "bin"), dirname(process.execPath), process.env["PATH"]].join(delimiter)
  const BLOCKWATCHER_PORT = String(port ?? (yield* Effect.promise(freePort)))

  /** Starts a shell script in the project, and does not wait for it. */
  const start = (script: string, more: Variables = {}) =>
    launchProgram(["bash", "-ec", adapted(script, adapt)], {
      cwd,
      env: { PATH, NO_COLOR: "1", NODE_COMPILE_CACHE: COMPILE_CACHE, BLOCKWATCHER_PORT, ...env, ...more },
    })

  /** Runs a shell script to its end, checks its exit code, and returns both of its outputs as a terminal shows them. */
  const run = Effect.fnUntraced(function* (script: string, options: { exitCode?: number; env?: Variables } = {}) {
    const { ended, output } = yield* start(`exec 2>&1\n${script}`, options.env)
    assert.strictEqual(yield* ended, options.exitCode ?? 0, `${script}\n${output.stdout}`)
    return output.stdout
  }, Effect.scoped)

  /** Replaces the first occurrence of a text in one of the project's files, and fails if there is none. */
  const edit = (file: string, before: string | RegExp, after: string) => {
    const path = join(cwd, file)
    writeFileSync(path, replaced(readFileSync(path, "utf8"), before, after))
  }

  return { cwd, origin: `http://127.0.0.1:${BLOCKWATCHER_PORT}`, start, run, edit }
})

export type Project = Effect.Success<ReturnType<typeof makeProject>>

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

const withSingleSpaces = (text: string) => text.trim().replaceAll(/\s+/g, " ")

/** The pattern of a line that a page shows. In it, `…` stands for any text. */
const patternOf = (line: string): RegExp => {
  const fixedParts = withSingleSpaces(line)
    .split(ANY_VARYING)
    .flatMap((part) => part.split("…"))
  return new RegExp(fixedParts.map((part) => RegExp.escape(part)).join(".*?"))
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
