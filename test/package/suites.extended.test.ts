import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import { assert, beforeAll, describe, it } from "vitest"
import { PAYMENTS, SECONDS, TAKING_TURNS } from "../support/suites/budget.ts"
import { filesMatching } from "../support/suites/files.ts"
import { shardsOf } from "../support/suites/durations.ts"

/** Asks Vitest which files a suite loads. */
const filesOf = async (suite: string): Promise<Array<string>> => {
  const command = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--mode", suite]
  const { stdout } = await promisify(execFile)(process.execPath, command, { cwd: join(import.meta.dirname, "../..") })
  return [...stdout.match(/test\/\S+\.test\.ts/g)!]
}

/** The paths that a pattern with at most one pair of braces names. */
const expand = (pattern: string): Array<string> => {
  const [before, choices = "", after = ""] = pattern.split(/[{}]/)
  return choices.split(",").map((choice) => `${before}${choice}${after}`)
}

describe("the suites", () => {
  const all = filesMatching(["test/**/*.test.ts"])
  let guarantees: Array<string>
  let takingTurns: Array<string>

  beforeAll(async () => {
    guarantees = await filesOf("guarantees")
    takingTurns = await filesOf("other-slow")
  })

  it("leave out no file", async () => {
    const loaded = [...guarantees, ...takingTurns]
    for (const suite of ["main", "extended", "integration", "installs"]) loaded.push(...(await filesOf(suite)))
    assert.sameMembers([...new Set(loaded)], all)
  })

  it("run each file where the budget lists it, so that a renamed test of payments is noticed", () => {
    for (const file of PAYMENTS.flatMap(expand)) assert.include(guarantees, file)
    for (const file of TAKING_TURNS.flatMap(expand)) assert.include(takingTurns, file)
    for (const file of Object.keys(SECONDS)) assert.include(all, file)
    assert.isEmpty(guarantees.filter((file) => takingTurns.includes(file)))
  })

  it("give each file that takes turns one shard, in whatever order the files are found", () => {
    const shards = shardsOf(takingTurns, 16)
    assert.sameMembers(shards.flat(), takingTurns)
    assert.deepStrictEqual(shardsOf(takingTurns.toReversed(), 16), shards)
  })

  it("give a long file a shard with fewer others", () => {
    const long = "test/simulation/mutants.slow.test.ts"
    assert.deepStrictEqual(shardsOf(["a", "b", long], 2), [[long], ["a", "b"]])
  })
})
