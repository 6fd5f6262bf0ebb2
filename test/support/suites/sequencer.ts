import { relative } from "node:path"
import { BaseSequencer, type TestSpecification } from "vitest/node"
import { longestFirst, shardsOf } from "./durations.ts"

const pathOf = ({ project, moduleId }: TestSpecification): string => relative(project.config.root, moduleId)

/** Starts the longest files first, so that a run does not end by waiting for one, and spreads them over the shards. */
export class LongestFirst extends BaseSequencer {
  override async shard(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    const { index, count } = this.ctx.config.shard!
    const chosen = shardsOf(files.map(pathOf), count)[index - 1]!
    return files.filter((file) => chosen.includes(pathOf(file)))
  }

  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    // oxlint-disable-next-line unicorn/no-array-sort
    const byDefault = await super.sort(files)
    return byDefault.toSorted((a, b) => longestFirst(pathOf(a), pathOf(b)))
  }
}
