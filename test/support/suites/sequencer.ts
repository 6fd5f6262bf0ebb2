import { BaseSequencer, type TestSpecification } from "vitest/node"

/** Whether a file is of a kind that takes long. Vitest goes by size, but those that run a shared contract are tiny. */
const takesLong = ({ moduleId }: TestSpecification): boolean =>
  /\/test\/(released|simulation|system)\/|\/(contract|postgres|sqlite)\.[\w.]+$/.test(moduleId)

/** Starts the longest files first, so that a run does not end by waiting for one. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    // oxlint-disable-next-line unicorn/no-array-sort
    const byDefault = await super.sort(files)
    return byDefault.toSorted((a, b) => Number(takesLong(b)) - Number(takesLong(a)))
  }
}
