import { assert, describe, it } from "vitest"
import type { CompiledMonitor } from "../../../../core/flow/pipeline/matcher.ts"
import { ValueBuffer } from "../../../../core/flow/pipeline/values/buffer.ts"
import type { Plotted } from "../../../../core/flow/pipeline/values/plotted.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { type Detail, emptyHistory, mergeHistory, thinHistory } from "../../../../core/model/value-history.ts"

const plotted: Plotted = { revision: "1", paths: [["value"]], showKey: String }
const monitor = { id: "m", plotted } as CompiledMonitor

const record = (detail: Detail = "recent") => {
  const [buffer, history] = [new ValueBuffer(detail), emptyHistory()]
  const store = () => {
    for (const part of buffer.take(1)) mergeHistory(history, part.history)
    thinHistory(history, detail)
    return history.members
  }
  return {
    buffer,
    store,
    valuesOf: (key = "") =>
      store()
        .find((member) => member.key === key)!
        .series[0]!.map(([, , value]) => value ?? "-"),
    sample: (block: number, value: bigint | null = BigInt(block), key = "", isHit = false) => {
      buffer.note({ monitor, cursor: endOf(block), time: block * 12_000, isHit, sample: { key, value } })
      buffer.committed(block, 0)
    },
  }
}

describe("a history of values", () => {
  it.each(["recent", "even"] as const)("keeps a dip, a peak of one unit and a gap with %s detail", (detail) => {
    const { sample, store, valuesOf } = record(detail)
    const usual = 10n ** 30n
    for (let block = 1; block <= 20_000; block++) {
      sample(block, block === 103 ? null : usual + ({ 100: -1n, 101: 1n }[block] ?? 0n))
      if (block % 4_500 === 0) store()
    }
    const unusual = valuesOf().filter((value) => value !== `${usual}`)
    assert.deepStrictEqual(unusual, [`${usual - 1n}`, `${usual + 1n}`, "-"])
    assert.closeTo(valuesOf().length, 700, 300)
  })

  it("has gaps for skipped and missing samples, which late ones fill", () => {
    const { buffer, sample, valuesOf } = record()
    buffer.skip(monitor, 3)
    for (const block of [1, 2, 4, 5, 50]) sample(block)
    assert.strictEqual(valuesOf().join(" "), "1 2 - 4 5 - 50")
    for (const block of [3, 4]) sample(block)
    assert.strictEqual(valuesOf().join(" "), "1 2 3 4 5 - 50")
  })

  it.each([
    ["at its start", [30, 34, 62, 92]],
    ["twice at its start", [30, 34, 35, 62, 92]],
    ["later", [30, 60, 90, 119, 120, 150]],
  ])("has no gap after samples that were close together %s", (_, blocks) => {
    const { sample, store, valuesOf } = record()
    for (const block of [...blocks, 900, 930, 2_000]) {
      sample(block)
      store()
    }
    assert.strictEqual(valuesOf().join(" "), `${blocks.join(" ")} - 900 930 - 2000`)
  })

  it("follows few of many members, and one that passes the predicate", () => {
    const { sample, store, valuesOf } = record()
    const round = (block: number, isHit: (member: number) => boolean) => {
      for (let member = block === 2 ? 1 : 0; member < 3_000; member++)
        sample(block, undefined, `${member}`, isHit(member))
    }
    for (const block of [1, 2, 3, 4]) round(block, (member) => member === 2_500 && block === 3)
    assert.deepStrictEqual([store().length, store()[0]!.key], [21, "2500"])
    assert.deepStrictEqual([valuesOf("2500").join(" "), valuesOf("0").join(" ")], ["- 3 4", "1 - 3 4"])
    for (let block = 5; block < 15; block++) round(block, (member) => member % block === 0)
    assert.lengthOf(store(), 40)
  })
})
