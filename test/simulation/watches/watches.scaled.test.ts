import { execFile } from "node:child_process"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { casesOf } from "../../support/seed.ts"

const SIMULATE = join(import.meta.dirname, "../simulate.ts")

/** The first seed of a run, and how many it plays. */
const RUNS = casesOf([{ from: 5, seeds: 1 }], [{ from: 6, seeds: 8 }])

/** Plays seeds in a process of their own, because the simulated time moves only when a whole process is idle. */
const simulate = (from: number, seeds: number) =>
  new Promise<{ readonly hasFailed: boolean; readonly output: string }>((resolve) => {
    const flags = ["--watches", "--from", `${from}`, "--seeds", `${seeds}`, "--workers", "1"]
    execFile(process.execPath, [SIMULATE, ...flags], (error, stdout, stderr) =>
      resolve({ hasFailed: error !== null, output: stdout + stderr }),
    )
  })

describe("a watch over a simulated chain", () => {
  for (const { from, seeds } of RUNS) {
    it(`pages once for each loss and takeover, and for nothing else (${seeds} from seed ${from})`, async () => {
      const { hasFailed, output } = await simulate(from, seeds)
      assert.isFalse(hasFailed, output)
      assert.include(output, `${seeds} of ${seeds} seeds played`)
    })
  }
})
