/* An explanation takes the lists as they are now. This finds out whether they kept an event from matching at the time. */
import { Effect } from "effect"
import { PRESENT, type Timeline } from "../../flow/lists/list.ts"
import { NetworkMarks } from "../../flow/lists/network-marks.ts"
import type { Fields } from "../../model/fields.ts"
import { isFixed, type ListMark } from "../../storage/operations/lists.ts"
import { Storage } from "../../storage/storage.ts"
import { backfillCommand, type Explained, type Unseen } from "./history.ts"

/**
 * Says how to get the matches of a value that joined a list too late. A recheck does not find them, because it takes
 * the lists as they were. With a gate, a backfill does not either, because it does not run a gate over blocks that the
 * monitor has seen.
 */
export const lateMemberAdvice = ({ definition, compiled, sinks }: Explained, primary: number): string =>
  compiled.gate === null
    ? `run ${backfillCommand(definition.id, primary, sinks)}`
    : "add the value to the list again, with a time before this block as its `since`"

const isHit = ({ compiled: { lists, predicate } }: Explained, fields: Fields, primary: number, timeline: Timeline) => {
  try {
    return lists!.selects(fields, primary, timeline) && (predicate?.evaluate(fields) ?? true)
  } catch {
    // An expression that fails makes no hit.
    return false
  }
}

const MOVED: Unseen = {
  reason: "its recipient has since moved here from the list of another payment monitor, which keeps this block",
  advice: "A backfill would credit it to both.",
}

const joinedLater = (monitor: Explained, mark: ListMark, primary: number): Unseen => {
  const reason = `its value joined list "${mark.list}" later, and counts only from block ${mark.addsFrom}`
  if (monitor.compiled.samples) return { reason }
  if (isFixed(mark)) return { reason, advice: "That change had afterHead, so it leaves earlier blocks alone." }
  if (mark.since !== null) return { reason, advice: "The network is still reading back to that change's `since`." }
  return { reason, advice: `A recheck does not find it, so ${lateMemberAdvice(monitor, primary)}.` }
}

/**
 * Returns why the lists kept an event from matching at the time, or null unless a later change of a list made it a hit.
 * It reads only the marks of the event's own values.
 */
export const whyUnlisted = Effect.fnUntraced(function* (monitor: Explained, fields: Fields, primary: number) {
  const { definition, compiled } = monitor
  if (compiled.lists === undefined || !isHit(monitor, fields, primary, compiled.lists.timeline)) return null
  const { heads } = compiled.lists.timeline
  if (heads !== undefined && !isHit(monitor, fields, primary, { ...PRESENT, heads })) return MOVED
  const storage = yield* Storage
  const marks = new NetworkMarks()
  const { addsFrom, removesFrom } = compiled.gate?.gate.type === "absence" ? marks.early : marks
  const additions = new Set<number>()
  const removals = new Set<number>()
  const noting: Timeline = {
    addsFrom: (seq) => (additions.add(seq), addsFrom(seq)),
    removesFrom: (seq) => (removals.add(seq), removesFrom(seq, primary)),
    ...(heads && { heads }),
  }
  const read = new Map<number, ListMark | undefined>()
  // Each mark that is read can lead to an earlier entry of the value, or to another list.
  while (true) {
    const wasHit = isHit(monitor, fields, primary, noting)
    const unread = additions.union(removals).difference(read)
    if (unread.size === 0 && wasHit) return null
    if (unread.size === 0) break
    for (const seq of unread) {
      const [mark] = yield* storage.listMarks([definition.network], seq - 1, seq)
      read.set(seq, mark)
      if (mark !== undefined) marks.add(mark)
    }
  }
  const stored = [...read.values()].filter((mark) => mark !== undefined)
  const added = stored.find(({ seq }) => additions.has(seq) && addsFrom(seq) > primary)
  if (added !== undefined) return joinedLater(monitor, added, primary)
  const removed = stored.find((mark) => removals.has(mark.seq) && mark.removesFrom > primary)
  if (removed === undefined) return null
  return { reason: `its value was still in list "${removed.list}", and left it only at block ${removed.removesFrom}` }
})
