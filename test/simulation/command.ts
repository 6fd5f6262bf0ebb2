/* Runs `npm run simulate` for tests. Simulated time needs a process of its own. */
import { execFile } from "node:child_process"
import { delimiter, join } from "node:path"
import { Array as Arr } from "effect"
import { assert, onTestFinished } from "vitest"
import { BUNDLES, COMPILE_CACHE } from "../support/bundle/bundled.ts"

const NODE_OPTIONS = [
  "--min-semi-space-size=32",
  "--max-semi-space-size=64",
  ...(process.env[BUNDLES]?.split(delimiter, 1) ?? []).flatMap((packages) => ["--import", packages]),
]

/** Plays the seeds in order in one new process, and returns what that prints. */
export const simulate = (flags: ReadonlyArray<string>, seeds: ReadonlyArray<number>): Promise<string> =>
  new Promise((resolve) => {
    const command = [join(import.meta.dirname, "simulate.ts"), ...flags, "--list", seeds.join(), "--workers", "1"]
    const options = { env: { ...process.env, NODE_COMPILE_CACHE: COMPILE_CACHE }, maxBuffer: 2 ** 26 }
    const child = execFile(process.execPath, [...NODE_OPTIONS, ...command], options, (_, stdout, stderr) =>
      resolve(stdout + stderr),
    )
    onTestFinished(() => void child.kill())
  })

/** More seeds than these play in two processes, because one would outlast the rest of its suite. */
const MAX_IN_ONE_PROCESS = 100

const PASSED = /^seed (\d+) passed(?:, trace (\w+))?.*\n/gm

/** Plays seeds that must all pass and together reach these steps, and returns the hash of each one's trace. */
export const expectToPass = async (
  flags: ReadonlyArray<string>,
  seeds: ReadonlyArray<number>,
  steps: ReadonlyArray<string> = [],
) => {
  const parts = Arr.split(seeds, seeds.length > MAX_IN_ONE_PROCESS ? 2 : 1)
  const output = (await Promise.all(parts.map((part) => simulate(flags, part)))).join("")
  const passed = Array.from(output.matchAll(PASSED), ([, seed, hash]) => [Number(seed), hash] as const)
  if (passed.length < seeds.length) assert.fail(output.replaceAll(PASSED, ""))
  const missed = steps.filter((name) => !output.includes(`reached "${name}"`))
  assert.deepStrictEqual(missed, [], "no seed has reached these")
  return new Map(passed)
}

export const seedsFrom = (first: number, length: number): ReadonlyArray<number> =>
  Array.from({ length }, (_, i) => first + i)
