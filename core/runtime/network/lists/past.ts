/*
 * Finds the earlier matches of values that were added to a list with `since`. A mark says from which block they count.
 *
 * A mark first waits for the source's search, if there is one. Then it is located: its time becomes a block number. Then the
 * blocks are read again in steps, newest step first, until `readFrom` has reached that block and the mark leaves `marks.past`.
 *
 * Invariants:
 * - A step's progress is stored after its matches, so a crash repeats the step and skips nothing.
 * - An event that matched without the backdated values is not sent again. For blocks before an edit, see before-edit.ts.
 * - A mark whose read has failed is next read alone, so that it does not hold up the others.
 */
import { Effect } from "effect"
import type { NetworkMarks, PastMark } from "../../../flow/lists/network-marks.ts"
import { type BlockTime, firstRecentBlock, withTime } from "../../../model/block-time.ts"
import { OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import type { SourceError } from "../../../plugin/contract/error.ts"
import type { SourceEvent } from "../../../plugin/contract/source.ts"
import type { RunningSource } from "../network-condition.ts"
import { type Affected, affectedBy, hasAlerts, networkStart, readAgain } from "./read-again.ts"
import type { Searches } from "./searches.ts"

/** Primaries that are read before the progress is stored. */
const STEP = 1000

/**
 * Finds, for each new change of a list that has a `since`, the first primary that can be at or after that time. The
 * added values then count from that primary on.
 */
const locate = Effect.fnUntraced(function* (
  { source: { blockAt }, sinceMargin }: RunningSource,
  marks: NetworkMarks,
  ready: ReadonlyArray<PastMark>,
) {
  const fresh = ready.filter(({ isLocated }) => !isLocated).toSorted((a, b) => b.since - a.since)
  if (fresh.length === 0) return
  const affected = yield* affectedBy(fresh, yield* networkStart)
  for (const mark of fresh) mark.hasAlerts = affected.some(({ active }) => hasAlerts(active))
  const first = Math.min(...affected.map(({ from }) => from))
  const to = fresh.reduce((last, { readFrom }) => Math.max(last, readFrom - 1), -1)
  const blocks = new Map<number, BlockTime>()
  const cached = Effect.fnUntraced(function* (primary: number) {
    if (!blocks.has(primary)) blocks.set(primary, yield* withTime(blockAt!, yield* blockAt!(primary), to))
    return blocks.get(primary)!
  })
  for (const mark of fresh) {
    if (blockAt !== undefined && first <= to) {
      const found = yield* firstRecentBlock(cached, mark.since, { from: first, to })
      const from = Math.max(first, (found?.primary ?? to + 1) - sinceMargin)
      if (from <= to) marks.lower(mark.seq, from)
    }
    mark.isLocated = true
  }
})

/**
 * Whether the event already matched before the value was backdated. If so, it must not be sent again. Storage cannot tell,
 * because the match may be pruned. For a gate with `opens`, only an opening event counts.
 * What ends an alert is always passed on, so that it pairs with what is new.
 */
const wasHit = (marks: NetworkMarks, event: SourceEvent, { active, lists }: Affected): boolean => {
  const { gate, predicate } = active.compiled
  try {
    const fields = event.fields()
    return (
      lists.selects(fields, event.cursor.primary, marks.read) &&
      (gate?.opens?.(fields) ?? predicate?.evaluate(fields) ?? true)
    )
  } catch {
    // The pipeline reports an event that cannot be decoded or evaluated.
    return false
  }
}

/** Scans the next older range of blocks for values that were added with `since`, down to block `floor`. */
const readStep = Effect.fnUntraced(function* (
  running: RunningSource,
  marks: NetworkMarks,
  group: ReadonlyArray<PastMark>,
  floor: number,
) {
  const { owner, storage } = yield* OwnedNetwork
  const lowered = group.map((mark) => {
    const target = marks.addsFrom(mark.seq)
    return { mark, seq: mark.seq, addsFrom: Math.max(floor, target), isComplete: target >= floor }
  })
  const unread = lowered.filter(({ mark, addsFrom }) => addsFrom < mark.readFrom)
  if (unread.length > 0) {
    const from = unread.reduce((first, { addsFrom }) => Math.min(first, addsFrom), Infinity)
    yield* readAgain(
      running,
      group,
      { from, to: unread[0]!.mark.readFrom - 1 },
      {
        isNew: (event, monitor) => !wasHit(marks, event, monitor),
        onFound: () => {
          for (const mark of group) mark.mayHaveMatches = true
        },
      },
    )
  }
  yield* storage.lowerListMarks(owner, lowered)
  for (const { mark, addsFrom, isComplete } of lowered) {
    mark.readFrom = addsFrom
    mark.mayHaveMatches = false
    if (isComplete) marks.past.delete(mark.seq)
  }
})

/**
 * Reads one step of the past of every mark with `since`. Marks that are near each other share a read. A long past, or
 * one that cannot be read, does not hold up the others.
 */
export const readPast = Effect.fnUntraced(function* (running: RunningSource, marks: NetworkMarks, searches: Searches) {
  const failures: Array<SourceError> = []
  const note = (error: SourceError) => Effect.sync(() => void failures.push(error))
  const onFailure = { SourceUnavailable: note, SourceRefused: note }
  yield* running.pipeline.allCommitted
  const ready = searches.ready(marks.past)
  yield* Effect.catchTags(locate(running, marks, ready), onFailure)
  let left = ready.filter(({ isLocated }) => isLocated).toSorted((a, b) => b.readFrom - a.readFrom)
  while (left.length > 0) {
    const floor = left[0]!.readFrom - STEP
    const { hasFailed } = left[0]!
    const isInGroup = (mark: PastMark) => mark.readFrom > floor && (hasFailed ? mark === left[0] : !mark.hasFailed)
    const group = left.filter(isInGroup)
    left = left.filter((mark) => !isInGroup(mark))
    const before = failures.length
    yield* Effect.catchTags(readStep(running, marks, group, floor), onFailure)
    for (const mark of group) mark.hasFailed = failures.length > before
  }
  if (failures.length > 0) return yield* failures[0]!
})
