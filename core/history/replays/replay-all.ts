import { Effect, Struct } from "effect"
import { noReplayReasons } from "../../definitions/error.ts"
import { type DeadLetterRow, kindsOf, type LetterFilter } from "../../storage/dead-letter.ts"
import type { StorageError } from "../../storage/error.ts"
import { isUnjudged, setAsideIn } from "../../storage/letter-reason.ts"
import { Storage } from "../../storage/storage.ts"
import { mergedLetters } from "./letter-pages.ts"
import { Probation } from "../../flow/delivery/attempt-policy.ts"
import type { NetworkFault } from "../../flow/ownership/owned-network.ts"
import type { Replays } from "./replays.ts"

/** Selects the dead letters of a bulk replay. */
export interface BulkReplay {
  readonly filter: LetterFilter
  /** Selects only dead letters whose `died` is greater. That number orders them by when they failed. */
  readonly after: number
  /** The maximum number to send. */
  readonly first: number
  /** Why a sink cannot take replays now; null if it can. */
  readonly refusalOf: (sink: string) => string | null
  readonly judge: Judge
  readonly sendUnjudged: boolean
}

/** A dead letter of an event that may not be a match, because a read, the predicate or the gate failed on it. */
export type Unjudged = Pick<DeadLetterRow, "seq" | "monitor" | "matchId" | "cursor">

/**
 * The result of judging an event again. With `failed`, the monitor has failed on it again. With `left`, it was not
 * tried, for the reason given.
 */
export type Judgement = "matched" | "unmatched" | "failed" | { readonly left: string }

/** Judges events anew, and returns the outcomes by match id. A match goes to all sinks that have a dead letter of it. */
export type Judge = (letters: ReadonlyArray<Unjudged>) => Effect.Effect<ReadonlyMap<string, Judgement>, NetworkFault>

type Chosen = Unjudged & Pick<DeadLetterRow, "sink" | "died"> & { readonly isJudged: boolean }

/** What a bulk replay sends and what it skips. */
interface Choice {
  readonly letters: ReadonlyArray<Chosen>
  /** The `died` of the last chosen dead letter; null if none that can be sent remains. */
  readonly end: number | null
  /** What is skipped, and why. */
  readonly passed: ReadonlyArray<{ readonly filter: LetterFilter; readonly why: string }>
}

/** Dead letters per counting query, which keeps it to a few ms. */
const STEP = 10_000

const SET_ASIDE = "a payment that is set aside is sent only if you name it by its ID or its recipient"

/** Chooses the oldest replayable dead letters, up to `first`. */
const chooseLetters = Effect.fnUntraced(function* (
  { filter, after, first, refusalOf }: BulkReplay,
  skipped: Skipped,
): Effect.fn.Return<Choice, StorageError, Storage> {
  const storage = yield* Storage
  const counts = yield* storage.deadLetterCounts(filter.network)
  const sinks = new Set(counts.map(({ sink }) => sink).filter((sink) => [undefined, sink].includes(filter.sink)))
  const kinds = kindsOf(filter)
  const sendable: Array<LetterFilter> = []
  const passed: Array<Choice["passed"][number]> = []
  for (const sink of sinks) {
    const ofSink = { ...filter, sink }
    const refusal = refusalOf(sink)
    if (refusal !== null) {
      passed.push({ filter: ofSink, why: refusal })
      continue
    }
    if (kinds.includes("ended"))
      passed.push({ filter: { ...ofSink, kind: "match", ended: true }, why: unsendable(noReplayReasons.RETRACTED) })
    if (kinds.includes("retracted"))
      passed.push({ filter: { ...ofSink, kind: "retracted" }, why: unsendable(noReplayReasons.NO_REPLAY_RETRACTED) })
    if (kinds.includes("match")) sendable.push({ ...ofSink, kind: "match", ended: false })
  }
  const letters: Array<Chosen> = []
  const next = mergedLetters(sendable, after)
  while (letters.length < first) {
    const oldest = yield* next
    if (oldest === undefined) return { letters, end: null, passed }
    if (setAsideIn(oldest.reason) !== undefined) {
      skipped.add(SET_ASIDE)
      continue
    }
    const letter = Struct.pick(oldest, ["seq", "sink", "died", "monitor", "matchId", "cursor"])
    letters.push({ ...letter, isJudged: !isUnjudged(oldest) })
  }
  return { letters, end: letters.at(-1)!.died, passed }
})

const unsendable = (reason: string): string => `a dead letter cannot be replayed: ${reason}`

/** Counts the skipped dead letters between `after` and `end` only, so that consecutive calls count each one once. */
const countSkipped = Effect.fnUntraced(function* (
  passed: Choice["passed"],
  after: number,
  end: number | null,
  skipped: Skipped,
): Effect.fn.Return<void, StorageError, Storage> {
  const storage = yield* Storage
  const upTo = end ?? Number.MAX_SAFE_INTEGER
  for (const { filter, why } of passed) {
    for (let place = after, isLast = false; !isLast;) {
      const { letters, last } = yield* storage.deadLettersBetween(filter, { after: place, upTo, limit: STEP })
      if (letters > 0) skipped.add(why, letters)
      isLast = letters < STEP
      place = last
      yield* Effect.yieldNow
    }
  }
})

/** Counts the dead letters that a bulk replay skips, and collects the distinct reasons. */
class Skipped {
  count = 0
  readonly reasons = new Set<string>()

  add(reason: string, letters = 1): void {
    this.count += letters
    this.reasons.add(reason)
  }
}

export interface BulkOutcome {
  readonly delivered: number
  /** How many unjudged events turned out to match, and are delivered like new matches. Unset if none was judged. */
  readonly matched?: number
  /** How many unjudged events turned out not to match. Their dead letters are removed. */
  readonly unmatched?: number
  /** How many dead letters failed again. They are kept, with the new reason. */
  readonly failed: number
  /** How many dead letters were left unchanged. */
  readonly skipped: number
  /** The distinct reasons for skipping, each with what to do. */
  readonly whySkipped: ReadonlyArray<string>
  /**
   * The `after` for the next call: just before the first replayable dead letter that was skipped, or else the last one
   * that was chosen. Null if none remains.
   */
  readonly end: number | null
}

/**
 * Replays dead letters, oldest first, sequentially per sink and concurrently across sinks. A sink that is down costs
 * one delivery's retries and three more attempts. Its other dead letters are skipped, like those that cannot be
 * replayed. Unjudged events are judged instead of sent.
 */
export const replayAll = Effect.fnUntraced(function* (
  replays: Replays,
  what: BulkReplay,
): Effect.fn.Return<BulkOutcome, NetworkFault, Storage> {
  const skipped = new Skipped()
  const { letters, end: chosen, passed } = yield* chooseLetters(what, skipped)
  let firstLeft: number | null = null
  const counts = { delivered: 0, matched: 0, unmatched: 0, failed: 0 }
  const { toSend = [], toJudge = [] } = Object.groupBy(letters, ({ isJudged }) =>
    isJudged || what.sendUnjudged ? "toSend" : "toJudge",
  )
  const judgements = yield* what.judge(toJudge)
  for (const { matchId } of toJudge) {
    const judgement = judgements.get(matchId)!
    if (typeof judgement === "string") counts[judgement]++
    else skipped.add(judgement.left)
  }
  const toSink = (ofSink: ReadonlyArray<Chosen>) => {
    const policy = new Probation()
    return Effect.forEach(
      ofSink,
      (letter) =>
        Effect.map(replays.send(letter, policy), (replayed) => {
          if (replayed._tag === "Delivered") counts.delivered++
          else if (replayed._tag === "Dead") counts.failed++
          else if (replayed._tag === "Left") {
            skipped.add(replayed.reason)
            firstLeft = Math.min(firstLeft ?? letter.died, letter.died)
          }
          // `countSkipped` counts those that were retracted in the meantime.
          else if (replayed.why === "NOT_FOUND") skipped.add("a dead letter was already replayed or discarded")
        }),
      { discard: true },
    )
  }
  yield* Effect.forEach(Map.groupBy(toSend, ({ sink }) => sink).values(), toSink, {
    concurrency: "unbounded",
    discard: true,
  })
  const end = firstLeft === null ? chosen : firstLeft - 1
  yield* countSkipped(passed, what.after, end, skipped)
  const { delivered, failed, matched, unmatched } = counts
  yield* Effect.logInfo(`replayed dead letters: ${delivered} delivered, ${failed} failed, ${skipped.count} skipped`)
  const judged = matched + unmatched > 0 ? { matched, unmatched } : null
  if (judged !== null) yield* Effect.logInfo(`judged dead letters: ${matched} match, ${unmatched} do not`)
  return { delivered, failed, ...judged, skipped: skipped.count, whySkipped: [...skipped.reasons], end }
})
