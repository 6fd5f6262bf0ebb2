import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  BlockSearch,
  type TimedHeader,
} from "../../../../../../plugins/sources/evm-rpc/following/for-peers/block-search.ts"
import { choices } from "../../../../../support/seed.ts"

const searching = (timeOf: (number: number) => number, head: number, oldest = 0) => {
  const search = new BlockSearch()
  const at = (number: number) =>
    number < oldest
      ? null
      : ({ number, hash: `${number}`, parentHash: `${number - 1}`, timestamp: timeOf(number) } as TimedHeader)
  return (time: number) => {
    let requests = 0
    const readPair = (number: number) => Effect.sync(() => (requests++, [at(number), at(number + 1)] as const))
    const result = Effect.runSync(search.find(time, at(head)!, readPair))!
    return { found: "lacks" in result ? "lacks" : (result.block?.number ?? null), requests }
  }
}

describe("the search for a block by time", () => {
  it("finds the last block at or before it, with equal times, halts and a pruned past", () => {
    const random = choices(1)
    for (let round = 0; round < 80; round++) {
      const times = [random.chance(0.5) ? 0 : 1000]
      for (let i = random.between(1, 2000); i > 0; i--)
        times.push(Math.max(1000, times.at(-1)!) + (random.chance(0.01) ? 100_000 : random.between(0, round % 4)))
      const head = times.push(times.at(-1)! + 1) - 1
      const oldest = random.chance(0.3) ? random.between(1, head) : 0
      const find = searching((number) => times[number]!, head, oldest)
      for (let i = 0; i < 10; i++) {
        const time = times[random.between(0, head - 1)]! - random.between(0, 1)
        const last = times.findLastIndex((one) => one <= time)
        const { found, requests } = find(time)
        assert.strictEqual(found, oldest > 0 && last < oldest ? "lacks" : last < 0 ? null : last)
        assert.isAtMost(requests, 40)
      }
    }
  })

  it.each([
    ["2 s", (number: number) => 2 * number, 1],
    ["250 ms", (number: number) => Math.floor(number / 4), 1.2],
    ["12 s with missed slots", (number: number) => 12 * (number + Math.floor(number / 97)), 1.5],
  ])("needs few requests on a long chain with blocks every %s", (_, timeOf, average) => {
    const find = searching(timeOf, 300_000_000)
    const begin = timeOf(290_000_000)
    assert.isAtMost(find(begin).requests, 10)
    const requests = Array.from({ length: 100 }, (__, i) => find(begin + 60 * (i + 1)).requests)
    assert.isAtMost(requests.reduce((a, b) => a + b) / 100, average)
  })
})
