/*
 * Remembers the blocks that a source could not read for a monitor. Their events stay missing even when later blocks are
 * read well, so the monitor keeps an error until something such as a recheck repairs them.
 *
 * 1. The reporter notes each skipped range, and stores it before the batch is committed, so that a crash cannot lose
 *    it.
 * 2. A range joins an earlier one with the same cause, if they touch or come within an hour. At most 4 are kept apart.
 *    The network's gaps, events that did not decode and the times that it was disabled have lists of their own.
 * 3. `narrow` removes what has been repaired, and `cut` removes what will be read again after a rollback.
 *
 * For example, blocks 100 to 102 and then 103 to 104 are skipped for one reason. The error says "5 blocks from 100 to
 * 104 were skipped". After a rollback to the end of block 102, it names only the 3 blocks from 100 to 102.
 */
import { Clock, Effect, Record, Struct } from "effect"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import { untilStored } from "../ownership/until-stored.ts"
import type { Findings } from "./findings.ts"
import { isUndecodable, undecodableText, withUndecodable } from "./undecodable.ts"
import { isCatchingUp } from "./watch-start.ts"
import { endingAt, isOpen, isWhileDisabled } from "./while-disabled.ts"
import { CAUSES, isSkipCode, type SkipCode, type SkipRow } from "../../model/causes.ts"
import { type Cursor, nextOf } from "../../model/cursor.ts"
import type { Skipped } from "../../plugin/contract/source.ts"
import { Storage } from "../../storage/storage.ts"
import type { SkippedRange } from "../../storage/stored.ts"
import type { PositionNoun } from "../../model/position-noun.ts"
import { byStart } from "../../model/ranges.ts"

/**
 * The most ranges that a monitor keeps apart. It bounds the error's length if a source words its reason differently
 * each time.
 */
const KEPT_RANGES = 4

/** The time without a skip after which the same reason begins a new range, which is a new fault. */
const NEW_RANGE_AFTER_MS = 3_600_000

/** How long skips must follow each other until the monitor counts as blind, and not as having one gap. */
const STREAK_MS = 30_000

/** The most gaps that are kept apart. Beyond that, the oldest are joined. */
const KEPT_GAPS = 24

/**
 * The reasons of two kinds of range. Release 0.4.0 stored such ranges without a code, so `withCode` knows them by these
 * texts, which must not change.
 */
export const REASONS = {
  plugin_missing:
    "the monitor lacked a plugin that fits it. They are rechecked when it runs again; if you edit its rule or this error stays, run a backfill",
  breach_missed:
    "the predicate held while the monitor lacked its plugin, and that ended before an alert could fire. Look at it in a " +
    "backtest, then disable and enable the monitor to clear this error",
} satisfies Partial<Record<SkipCode, string>>

const withCode = (range: SkippedRange): SkippedRange => {
  const code = range.code ?? Record.keys(REASONS).find((one) => REASONS[one] === range.reason)
  return code === undefined ? range : { ...range, code }
}

export const codeOf = ({ code }: SkippedRange, samples: boolean | undefined): SkipCode =>
  isSkipCode(code) ? code : samples === true ? "samples_skipped" : "events_skipped"

/** Whether a range lies before the monitor's current definition, where no recheck reads for it. */
export const needsBackfill = ({ code }: SkippedRange): boolean => isSkipCode(code) && CAUSES[code].endsBy === "backfill"

/** Whether a recheck of a range's blocks repairs it. */
export const isRecheckable = (range: SkippedRange): boolean =>
  !isSkipCode(range.code) || (CAUSES[range.code].endsBy !== "revision" && !needsBackfill(range))

export const automaticRecheckOf = ({ code, count }: SkippedRange): SkipRow["automatic"] =>
  isSkipCode(code) && count > 0 ? (CAUSES[code] as SkipRow).automatic : undefined

/** Whether a range can be part of a streak of skips. One with another code is a problem of another kind. */
export const mayBeStreak = ({ code }: SkippedRange): boolean => code === undefined || code === "unserved"

const isGap = ({ code }: SkippedRange): boolean => code === "gap"

const isUnsampled = ({ code }: SkippedRange): boolean => code === "gap_unsampled"

export const skippedText = ({ from, to, count, reason, code }: SkippedRange, noun: PositionNoun): string =>
  code === "edit_reorged" || code === "maybe_missed"
    ? reason
    : `${from === to ? `${noun} ${from} was` : `${count} ${noun}s from ${from} to ${to} were`} skipped: ${reason}`

/** Whether two ranges have one cause. Mismatched events always do, although their reasons quote their data. */
const isAlike = (a: SkippedRange, b: SkippedRange): boolean =>
  a.code === b.code && (a.reason === b.reason || a.code === "events_mismatched")

/**
 * Joins two ranges into one that covers both.
 * @param b the newer one
 */
const join = (a: SkippedRange, b: SkippedRange): SkippedRange => {
  const from = Math.min(a.from, b.from)
  const to = Math.max(a.to, b.to)
  // Reading a list's past can skip the same blocks again.
  const count = Math.min(a.count + b.count, to - from + 1)
  const kind = isAlike(a, b) ? { ...a, ...Struct.pick(b, ["time"]) } : { reason: "the log has the reasons" }
  return { ...kind, ...Struct.pick(a, ["since"]), ...Struct.pick(b, ["at"]), from, to, count }
}

const continues = (old: SkippedRange, next: SkippedRange, now: number): boolean =>
  isAlike(old, next) &&
  (old.code === "plugin_missing" || next.from <= old.to + 1 || now - (old.at ?? -Infinity) < NEW_RANGE_AFTER_MS)

/** Joins the oldest two ranges that are alike, or else the oldest two. */
const fewer = (ranges: ReadonlyArray<SkippedRange>): ReadonlyArray<SkippedRange> => {
  const twinOf = (i: number) => ranges.findIndex((other, j) => j > i && isAlike(other, ranges[i]!))
  const first = Math.max(
    0,
    ranges.findIndex((_, i) => twinOf(i) !== -1),
  )
  const second = Math.max(1, twinOf(first))
  return ranges.with(first, join(ranges[first]!, ranges[second]!)).toSpliced(second, 1)
}

/** Skips between which nothing was read. Times are in ms. */
interface Streak {
  readonly from: number
  readonly to: number
  readonly since: number
  readonly at: number
}

/** What the source skipped for a monitor revision. Later blocks do not clear it, because those events stay missing. */
export class SkippedStatus {
  #ranges: ReadonlyArray<SkippedRange> = []
  #gaps: ReadonlyArray<SkippedRange> = []
  #unsampled: ReadonlyArray<SkippedRange> = []
  #undecodable: ReadonlyArray<SkippedRange> = []
  /** The primaries before a new monitor of a watch, while their recheck is routine and so no problem. */
  #catchingUp: ReadonlyArray<SkippedRange> = []
  #whileDisabled: ReadonlyArray<SkippedRange> = []
  #streak: Streak | null = null
  /** The newest primary that was read for the monitor in this process. */
  #read = -1
  /** Whether undecodable events were loaded from an earlier run, whose source plugin may have been corrected since. */
  hasEarlierUndecodable = false
  /** Called when the ranges may have changed. */
  onChange: (() => void) | undefined
  /** What its texts call a primary. */
  readonly noun: PositionNoun

  constructor(noun: PositionNoun = "block") {
    this.noun = noun
  }

  /** The ranges that were skipped for this monitor alone. */
  get ranges(): ReadonlyArray<SkippedRange> {
    return this.#ranges
  }

  /** The parts of its network's gaps that the monitor lacks, oldest first. The network reports them. */
  get gaps(): ReadonlyArray<SkippedRange> {
    return this.#gaps
  }

  /** The recent gaps of its network, if the monitor takes samples. The network reports these too. */
  get unsampled(): ReadonlyArray<SkippedRange> {
    return this.#unsampled
  }

  /** The ranges in which events did not decode, in order. Together they are one fault. */
  get undecodable(): ReadonlyArray<SkippedRange> {
    return this.#undecodable
  }

  /** The blocks that it has missed while it was disabled, oldest first. Each range is a fault. */
  get whileDisabled(): ReadonlyArray<SkippedRange> {
    return this.#whileDisabled.filter(({ count }) => count > 0)
  }

  /** Whether it is still missing blocks, because it has not taken effect since it was disabled. */
  get hasOpenRange(): boolean {
    return this.#whileDisabled.some(isOpen)
  }

  get all(): ReadonlyArray<SkippedRange> {
    const others = this.#gaps.length + this.#unsampled.length + this.#catchingUp.length + this.#undecodable.length
    return others + this.#whileDisabled.length === 0
      ? this.#ranges
      : this.#ranges.concat(this.#gaps, this.#unsampled, this.#catchingUp, this.#undecodable, this.#whileDisabled)
  }

  set all(all: ReadonlyArray<SkippedRange>) {
    if (all.length + this.all.length > 0) this.onChange?.()
    this.#ranges = all.filter(
      (range) =>
        !isGap(range) &&
        !isUnsampled(range) &&
        !isCatchingUp(range) &&
        !isUndecodable(range) &&
        !isWhileDisabled(range),
    )
    this.#whileDisabled = all.filter(isWhileDisabled)
    this.#undecodable = all.filter(isUndecodable).toSorted(byStart)
    this.#catchingUp = all.filter(isCatchingUp)
    this.#gaps = all.filter(isGap)
    this.#unsampled = all.filter(isUnsampled)
  }

  /** The ranges after which the monitor has read something. */
  get past(): ReadonlyArray<SkippedRange> {
    return this.ranges.filter(({ to }) => to < this.#read)
  }

  /** The current streak of skips. Null unless the monitor keeps skipping. */
  get streak(): Streak | null {
    const streak = this.#streak
    return streak !== null && this.#read <= streak.to && streak.at - streak.since >= STREAK_MS ? streak : null
  }

  noteRead(primary: number): void {
    this.#read = Math.max(this.#read, primary)
  }

  /**
   * Adds a skipped range. Returns a line for the log if the range is new, and whenever its count passes a power of two.
   */
  note(skipped: SkippedRange, now: number): string | null {
    const range = { ...skipped, since: now, at: now }
    if (isCatchingUp(range)) {
      // It replaces the range of a batch that a crash has kept from being committed.
      this.all = [...this.all.filter((old) => !isCatchingUp(old)), range]
      return null
    }
    if (isUndecodable(range)) {
      this.#undecodable = withUndecodable(this.#undecodable, range)
      this.onChange?.()
      return null
    }
    if (isUnsampled(range)) {
      const all = [...this.#unsampled, range]
      this.#unsampled = all.length > KEPT_GAPS ? fewer(all) : all
      return null
    }
    if (isGap(range)) {
      this.onChange?.()
      const [oldest, next, ...rest] = (this.#gaps = [...this.#gaps, range])
      if (this.#gaps.length > KEPT_GAPS)
        this.#gaps = [{ ...join(oldest!, next!), ...Struct.omit(next!, ["from", "count"]) }, ...rest]
      return null
    }
    const before = this.ranges.findLast((old) => continues(old, range, now))
    const total = before === undefined ? range : join(before, range)
    const ranges = [...this.ranges.filter((other) => other !== before), total]
    this.#ranges = ranges.length > KEPT_RANGES ? fewer(ranges) : ranges
    this.onChange?.()
    if (mayBeStreak(range)) this.#extendStreak(range)
    return Math.clz32(total.count) < Math.clz32(before?.count ?? 0) ? skippedText(total, this.noun) : null
  }

  #extendStreak({ from, to, since, at }: Streak): void {
    const old = this.#streak
    const isNew = old === null || (old.to < this.#read && (this.#read < from || this.#read > to))
    this.#streak = isNew ? { from, to, since, at } : { ...old, to: Math.max(old.to, to), at }
  }

  /** Replaces each range by what is left of it, if anything is. Returns whether that changed any. */
  narrow(restOf: (range: SkippedRange) => SkippedRange | null): boolean {
    const before = this.all
    const rests = before.map(restOf)
    this.all = rests.filter((rest) => rest !== null)
    return rests.some((rest, i) => rest !== before[i])
  }

  /**
   * Forgets the primaries that are read again after a cursor. Returns whether there were any. If the cursor is inside a
   * primary, the undecodable events there stay, because they may be before it. Lost events always stay, because nothing
   * reads them again. So does an open range, which may have to begin earlier. The count of a cut range is an estimate.
   */
  cut(cursor: Cursor): boolean {
    const lastKept = (range: SkippedRange) => {
      if (range.code === "events_lost") return Infinity
      return isUndecodable(range) ? cursor.primary : nextOf(cursor) - 1
    }
    this.#read = Math.min(this.#read, nextOf(cursor) - 1)
    if (this.all.every((range) => range.to <= lastKept(range))) return false
    this.#streak = null
    return this.narrow((range) => {
      const { from, to, count } = range
      if (isOpen(range) && to > lastKept(range)) return endingAt(range, cursor)
      const last = Math.min(to, lastKept(range))
      return from > last
        ? null
        : { ...range, to: last, count: Math.ceil((count * (last - from + 1)) / (to - from + 1)) }
    })
  }

  get error(): string | null {
    return (
      this.ranges
        .concat(this.whileDisabled)
        .map((range) => skippedText(range, this.noun))
        .concat(undecodableText(this.#undecodable, this.noun) ?? [])
        .join("; ") || null
    )
  }
}

/** A revision of a monitor, whether or not it is compiled. */
export interface TrackedMonitor {
  readonly id: string
  readonly matchRevision: string
  readonly skipped: SkippedStatus
  readonly findings: Findings
}

export const skippedOfMonitor = ({ id, matchRevision, skipped, findings }: TrackedMonitor) => ({
  id,
  matchRevision,
  skipped: [...skipped.all, ...findings.stored],
})

/** Restores the ranges and errors of decoding that `skippedOfMonitor` has listed for storage. */
export const loadSkipped = ({ skipped, findings }: TrackedMonitor, stored: ReadonlyArray<SkippedRange>): void => {
  skipped.all = stored.filter(({ subject }) => subject === undefined).map(withCode)
  skipped.hasEarlierUndecodable = skipped.undecodable.length > 0
  findings.load(stored.filter(({ subject }) => subject !== undefined))
}

/** Records skipped ranges in memory and in storage. Call it before the batch is committed, so that a crash cannot lose them. */
export const makeSkippedReporter = Effect.gen(function* () {
  const storage = yield* Storage
  const { owner, status, metrics } = yield* OwnedNetwork

  // Each attempt stores the ranges as they are then.
  const store = (changed: ReadonlyArray<TrackedMonitor>) =>
    changed.length === 0
      ? Effect.void
      : Effect.suspend(() => storage.putSkipped(owner, changed.map(skippedOfMonitor))).pipe(untilStored(status))

  return {
    store,
    note: Effect.fnUntraced(function* (
      monitors: Pick<ReadonlyMap<string, TrackedMonitor>, "get">,
      skipped: ReadonlyArray<Skipped>,
    ) {
      const changed = new Set<TrackedMonitor>()
      const now = yield* Clock.currentTimeMillis
      for (const { interest, ...range } of skipped) {
        const monitor = monitors.get(interest)
        if (monitor === undefined) continue
        changed.add(monitor)
        if (!isCatchingUp(range) && !isUnsampled(range) && !isUndecodable(range))
          metrics.count("skipped", range.count, { monitor: interest })
        const line = monitor.skipped.note(range, now)
        if (line !== null) yield* Effect.logWarning(`monitor "${interest}": ${line}`)
      }
      yield* store([...changed])
    }),
    /** Forgets the skipped primaries after a cursor, which are read again after a rollback or a crash. */
    resume: (monitors: ReadonlyMap<string, TrackedMonitor>, cursor: Cursor) =>
      Effect.suspend(() => store([...monitors.values()].filter(({ skipped }) => skipped.cut(cursor)))),
  }
})
