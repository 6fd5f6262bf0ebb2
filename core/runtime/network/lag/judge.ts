import { counted, formatCount, formatDuration } from "../../../base/format.ts"
import type { TroubleCause } from "../../../plugin/trouble.ts"
import { Finality, finalOf } from "./finality.ts"
import { HeadAge } from "./head-age.ts"
import { ReadingPace } from "./reading-pace.ts"
import type { SourceReports } from "./reports.ts"
import type { PositionNoun } from "../../../model/position-noun.ts"

/** Why a network does not see events in time. */
export interface Lateness {
  readonly cause: Extract<TroubleCause, "source_stalled" | "head_old" | "finality_stalled" | "network_behind">
  readonly detail: string
  /** With `head_old`: how far the nodes trail the chain. */
  readonly headAgeMs?: number
}

/**
 * How long a source may be silent, on top of two of its intervals. One that polls every 15 s is stalled after 150 s.
 */
const SILENCE_MS = 120_000

/**
 * How long an error must last to excuse lag. If shorter ones did, a node that fails every other request would hide the
 * lag that it causes.
 */
const EXCUSED_FROM_MS = 30_000

/** A fault ends when it has been gone for this long. */
const SETTLED_MS = 30_000

const duration = (ms: number): string => formatDuration(Math.round(ms / 1000) * 1000, 2)

/** Judges a network every few seconds, across the runs of its source. Times are in ms. */
export class LagJudge {
  readonly finality = new Finality()
  readonly headAge = new HeadAge()
  readonly #pace = new ReadingPace()
  #judgedAt = Number.NEGATIVE_INFINITY
  #excusedAt = 0
  #verdict: Lateness | null = null
  #foundAt = 0

  /**
   * Returns why the network is late, or null. Do not call it while another fault stops the network, so that this time
   * is not held against it.
   *
   * @param read the last primary that is stored completely
   */
  judge(reports: SourceReports, read: number, now: number, noun: PositionNoun = "block"): Lateness | null {
    if (now - this.#judgedAt >= EXCUSED_FROM_MS) this.#excusedAt = now
    const isPreparing = reports.preparedAt !== null && now - reports.preparedAt < SILENCE_MS
    if (isPreparing) this.#pace.excuse(now)
    else if (this.#excusedAt === now) this.#pace.excuseOutage(now)
    this.#judgedAt = now
    // The verdict on the previous run stands until this one has reported.
    if (reports.awaitsFirstReport) return (this.#verdict ??= this.#ofSilence(reports, now))
    const found = [
      this.#ofSilence(reports, now),
      this.#ofHead(reports, now),
      this.#ofFinality(reports, now),
      this.#ofPace(reports, read, now, noun),
    ].filter((one) => one !== null)
    // One incident keeps one cause.
    const chosen = found.find(({ cause }) => cause === this.#verdict?.cause) ?? found[0]
    if (chosen !== undefined) [this.#verdict, this.#foundAt] = [chosen, now]
    else if (now - this.#foundAt >= SETTLED_MS) this.#verdict = null
    return this.#verdict
  }

  #ofSilence(
    { poll, inferredPolling, heardAt, hasUnread, awaitsFirstReport }: SourceReports,
    now: number,
  ): Lateness | null {
    const intervalMs = awaitsFirstReport ? SILENCE_MS : (poll ?? inferredPolling).intervalMs
    // A long read is silent too. Its pace is judged instead.
    if (intervalMs == null || hasUnread) return null
    if (now - Math.max(heardAt, this.#excusedAt) < SILENCE_MS + 2 * intervalMs) return null
    return { cause: "source_stalled", detail: `it has reported nothing for ${duration(now - heardAt)}` }
  }

  #ofHead(reports: SourceReports, now: number): Lateness | null {
    const headAgeMs = this.headAge.judge(reports, now)
    if (headAgeMs === null) return null
    const detail = `their newest block, ${reports.head}, was ${duration(headAgeMs)} old when it came`
    return { cause: "head_old", detail, headAgeMs }
  }

  #ofFinality(reports: SourceReports, now: number): Lateness | null {
    const waitedMs = this.finality.judge(reports, now)
    if (waitedMs === null) return null
    const { latest, finality } = reports.poll!
    const usual = finality?.usualMs == null ? "" : `; up to ${duration(finality.usualMs)} is usual`
    const detail = `block ${finalOf(reports.poll!) + 1} has waited for ${duration(waitedMs)}, and the head is ${latest}${usual}`
    return { cause: "finality_stalled", detail }
  }

  #ofPace(reports: SourceReports, read: number, now: number, noun: PositionNoun): Lateness | null {
    const { head, confirmed } = reports
    const since = this.#pace.judge({ at: now, head, confirmed, read })
    if (since === null) return null
    const ms = reports.msBehind(read)
    const lag = `it is ${counted(head - read, noun)}${ms === null ? "" : ` (${duration(ms)})`} behind the head`
    const pace = `it has read ${formatCount(read - since.read)}, and the ${noun === "block" ? "chain" : "stream"} has made ${formatCount(head - since.head)}`
    return {
      cause: "network_behind",
      detail: since.at === now ? lag : `${lag}; in ${duration(now - since.at)} ${pace}`,
    }
  }
}
