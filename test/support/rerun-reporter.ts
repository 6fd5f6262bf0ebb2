import { writeFileSync } from "node:fs"
import type { Reporter } from "vitest/node"

const MAX_FILES = 4

/** A rare failure is what the simulation exists to find, so it always counts. A missed mutant is not one. */
const NEVER_AGAIN = /^test\/simulation\/(?!mutants)/

/** Writes the failed test files to the file `RERUN_LIST`, if `.ci/run` may run them again. */
export default class RerunReporter implements Reporter {
  readonly onTestRunEnd: NonNullable<Reporter["onTestRunEnd"]> = (modules, unhandledErrors, reason) => {
    const failed = modules.filter((module) => !module.ok()).map(({ relativeModuleId }) => relativeModuleId)
    if (reason !== "failed" || unhandledErrors.length > 0) return
    if (failed.length > MAX_FILES || failed.some((file) => NEVER_AGAIN.test(file))) return
    writeFileSync(process.env["RERUN_LIST"]!, failed.join(" "))
  }
}
