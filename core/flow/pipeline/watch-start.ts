/*
 * The primaries between the start of a watch and the first batch of one of its monitors. For a monitor of events they are
 * a skipped range, which a spare recheck reads. That is routine, so the range becomes a fault only if it is not read soon.
 * A source that takes samples reads the past by itself, and reports what it cannot.
 */
import type { Skipped } from "../../plugin/contract/source.ts"
import type { SkippedRange } from "../../storage/stored.ts"

/** How long the blocks before a watch's new monitor may wait for their recheck before they are a fault. */
const OVERDUE_MS = 300_000

/**
 * How long the unread blocks before a watch's new monitor are a fault. It must end by itself, because no node may have
 * these blocks, and nobody can edit the monitor.
 */
const SHOWN_MS = 86_400_000

const REASON = "they came before the monitor was derived, and still wait for their recheck"

/** The primaries after `since` up to `to`, of which a new monitor has seen nothing. */
export const rangeToCatchUp = (interest: string, since: number, to: number): Skipped => ({
  interest,
  from: since + 1,
  to,
  count: to - since,
  reason: REASON,
  code: "catching_up",
  time: 0,
})

export const isCatchingUp = ({ code }: SkippedRange): boolean => code === "catching_up"

/**
 * Turns what a recheck has left of a `catching_up` range into the fault `start_unread`. Any other range stays as it is.
 */
export const asUnread = (range: SkippedRange): SkippedRange =>
  isCatchingUp(range) ? { ...range, code: "start_unread" } : range

/**
 * Ages a range of unread blocks before a watch's new monitor. It becomes a fault after `OVERDUE_MS`, and that fault
 * ends (null) after `SHOWN_MS`, as does that of the samples in a gap.
 */
export const agedAt = (range: SkippedRange, now: number): SkippedRange | null => {
  const ageMs = now - (range.at ?? now)
  if (range.code === "start_unread" || range.code === "start_unsampled" || range.code === "gap_unsampled")
    return ageMs < SHOWN_MS ? range : null
  return ageMs < OVERDUE_MS ? range : asUnread(range)
}
