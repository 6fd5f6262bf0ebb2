import { inject, type RunnerTestFile, type RunnerTestSuite, TestRunner } from "vitest"
import { isSelected } from "./selection.ts"

const keepSelected = (suite: RunnerTestSuite): void => {
  suite.tasks = suite.tasks.filter((task) => {
    if (task.type === "test") return isSelected(inject("selection"), { file: task.file.name, tags: task.tags ?? [] })
    // Vitest reports a block that never had a test as a mistake.
    if (task.tasks.length === 0) return true
    keepSelected(task)
    return task.tasks.length > 0
  })
}

/** Leaves out the tests of other suites. Vitest's own filters would count them as skipped, which hides real skips. */
export default class SuiteRunner extends TestRunner {
  /** Vitest sets this after construction, to a function that reports the tests before it calls any hook of ours. */
  declare onCollected: (files: Array<RunnerTestFile>) => unknown
  #report: typeof this.onCollected | undefined

  onBeforeCollect(): void {
    const report = (this.#report ??= this.onCollected)
    this.onCollected = (files) => {
      const hadTests = files.every(({ tasks }) => tasks.length > 0)
      files.forEach(keepSelected)
      // A file whose tests all belong to other suites is no mistake.
      this.config.passWithNoTests = hadTests && files.some(({ tasks }) => tasks.length === 0)
      return report(files)
    }
  }
}
