import { assert, it } from "vitest"
import { covers } from "../../../core/model/ranges.ts"
import { widen } from "../../../core/storage/operations/pruned-ranges.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"

it("the ranges of pruned matches stay few, cover every match, and keep a long gap free", () => {
  const random = new Random(1, "pruned")
  const primary = () => random.between(0, 5_000) + random.pick([0, 10_000])
  const batches = Array.from({ length: 50 }, () => Array.from({ length: 20 }, primary))
  const pairs = batches.reduce<ReturnType<typeof widen>>((before, batch) => widen(before, batch), [])
  const ranges = pairs.map(([from, to]) => ({ from, to }))
  assert.lengthOf(ranges, 64)
  assert.isTrue(batches.flat().every((at) => covers(ranges, at)))
  assert.isFalse(covers(ranges, 7_000))
})
