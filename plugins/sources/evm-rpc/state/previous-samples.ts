import { Effect } from "effect"
import type { Answers } from "../../../../core/plugin/index.ts"
import type { DueSample } from "./due-sample.ts"
import type { Fork } from "./fork.ts"
import { decodeSample, type Sample, sampleKey } from "./sample.ts"

/** The newest stored sample of an interest on this fork before a block. */
export const sampleBefore = Effect.fnUntraced(function* (
  answers: Answers,
  fork: Fork,
  interest: string,
  block: number,
) {
  for (let before = block; ;) {
    const rows = yield* answers.before(sampleKey(interest), before)
    const header = rows.length === 0 ? null : yield* fork.earlier(rows[0]!.primary)
    if (header === null) return null
    const row = rows.find(({ hash }) => hash === header.hash)
    if (row !== undefined) return decodeSample(row)
    before = header.number
  }
})

/**
 * Gives each sample of one interest its `previous`, up to the block `to`. Returns the events, the newest sample, and the
 * samples that must be stored again.
 */
export const linkPrevious = (previous: Sample | null, due: ReadonlyArray<DueSample>, to: number) => {
  const changed = new Set<Sample>()
  let last = previous
  /** A sample must outlive the journal while it is the `previous` of a block. Doubling its life keeps the writes rare. */
  const keepFor = (block: number) => {
    if (last === null || last.keptUntil >= block) return
    last.keptUntil = 2 * block - last.block.number
    changed.add(last)
  }
  const events = due.flatMap((one) => {
    const { sample } = one
    if (sample.members.size === 0) return []
    keepFor(sample.block.number)
    if (last !== null && one.carryOver(last)) changed.add(sample)
    const found = one.events(last)
    last = sample
    return found
  })
  keepFor(to)
  return { events, last, changed: [...changed] }
}
