/*
 * Checks the pages that a user's plugin returns for a stream of events, and joins them into whole positions. The ids of
 * matches depend on an event's place, so a page that is repeated or out of order could deliver an event twice or skip
 * it.
 *
 * `positionsOf` checks each page's fields, then that it follows the page before it, and with forks that it names a
 * parent. It merges the pages of one position, and gives each event its place there: from the page's `index`, or else
 * by counting. One wrong page refuses the whole answer, with a message that tells the plugin's author what to change.
 *
 * For example, after position 7 a plugin returns two pages at position 8, with 2 events and 1 event, and one page at
 * 10. That gives position 8 with the events 0, 1 and 2, and position 10. With `corrections`, the same answer is
 * refused, because each position must then come in one page.
 */
import { isDeepStrictEqual } from "node:util"
import { Option, Result, Schema } from "effect"
import { type HookResult, type HookValue, instantMs, MAX_SECONDARY } from "../../../core/plugin/index.ts"

/** A whole number. Digits are accepted because database drivers return large numbers as text. */
type Whole = number | bigint | string

/** A part of a stream at one position: a row, an entry or a block. */
export interface Page {
  /**
   * A whole number from 0 to 2^53 − 1, which rises from page to page. Gaps are allowed, except with forks. Without
   * `corrections`, pages may share a position. If your offsets have two parts, combine them, as in `day * 1e6 + line`.
   */
  readonly position: Whole
  /** When it happened: a Date, ms since 1970, or an ISO 8601 text with its time zone. */
  readonly time: number | bigint | string | Date
  /**
   * The events as they came, always in the same order. The plugin's Schema decodes each. An empty block is a page with no
   * events: if `after` returned no page for it, the blocks after it would be skipped too.
   */
  readonly events: ReadonlyArray<unknown>
  /**
   * For pages that share a position: a whole number that rises among them, such as a row's id. The ids of their matches
   * then stay the same when one of the pages is deleted. Without it, events are identified by counting, so after a deletion a
   * recheck can repeat or miss one.
   */
  readonly index?: Whole
  /** Required with `corrections`: anything that changes whenever the events do, such as a revision or a block's hash. */
  readonly hash?: string | number | bigint | Date
  /** Required with forks: the `hash` of the page before. */
  readonly parent?: string | number | bigint | Date | null
}

/** The functions that read a stream. The network shows any failure and tries again, but `SourceRefused` stops it. */
export interface EventReader<R = never> {
  /**
   * Returns the next pages after a position, oldest first, within 30 s. It may return fewer or more than `limit`, but an
   * empty array means that there are none, at any later position. Throw if the server has deleted pages after the position.
   * If you implement `latest`, this is called only with positions below the one that `latest` returned.
   */
  readonly after: (position: number, limit: number) => HookResult<ReadonlyArray<Page>, unknown, R>
  /**
   * Returns the newest position that can gain no more events, or null while the stream is empty. Later pages wait.
   * Without this hook, the last page counts as the newest. The network then cannot tell how far it is behind, and with
   * `start: latest` it reads the whole stream once to find its end.
   *
   * The network moves on to this position and does not come back. So if positions are seconds, return a second that is over,
   * and not the current one. Read it from the same server as `after`: the events that a lagging replica does not have yet
   * would be skipped.
   */
  readonly latest?: HookValue<Whole | null, unknown, R>
}

/** What can replace a page: a longer fork, or a correction within so many positions of the newest. */
export type Corrections = "forks" | number | undefined

/** An event as it came, with the two numbers that tell it from the others of its position in a match's id. */
interface PlacedEvent {
  readonly raw: unknown
  readonly time: number | null
  readonly secondary: number
  readonly index: number
}

/** All that a stream has at one position. Its time is that of its first page. */
export interface Position {
  readonly number: number
  readonly hash: string
  /** The hash of the position before it, if the stream has forks. */
  readonly parent: string | null
  readonly time: number | null
  readonly events: ReadonlyArray<PlacedEvent>
}

/** The hash of a position without a page, in a stream that can correct it. */
export const NO_PAGE = "none"

/** The safe integer that a value stands for, or null. */
export const wholeOf = (value: unknown): number | null => {
  const isNumeric =
    typeof value === "number" || typeof value === "bigint" || (typeof value === "string" && /^-?\d+$/.test(value))
  return isNumeric && Number.isSafeInteger(Number(value)) ? Number(value) : null
}

const timeOf = (value: unknown): number | null => {
  if (typeof value === "string") return instantMs(value) ?? wholeOf(value)
  return wholeOf(typeof value === "number" || value instanceof Date ? Math.floor(Number(value)) : value)
}

const Hash = Schema.Union([Schema.NonEmptyString, Schema.Finite, Schema.BigInt, Schema.Date])
const decodeHash = Schema.decodeUnknownOption(Hash)

const hashOf = (value: unknown): string | null =>
  Option.match(decodeHash(value), {
    onNone: () => null,
    onSome: (hash) => (hash instanceof Date ? hash.toISOString() : `${hash}`),
  })

/** The limits of pages with an `index`. Within them, `placeOf` gives safe integers that differ for any two events. */
const INDEXED = { maxIndex: 9e12, maxEvents: 1000 }

/** The place of a page's nth event. A cursor holds only 31 bits, so the rest of a larger `index` goes into the event's own. */
const placeOf = (index: number, nth: number) => {
  const secondary = Math.min(index, MAX_SECONDARY - 1)
  return { secondary, index: (index - secondary) * INDEXED.maxEvents + nth }
}

export const POSITION = "a whole number below 2^53"

interface CheckedPage extends Omit<Position, "events"> {
  readonly index: number | null
  readonly events: ReadonlyArray<unknown>
}

const checkPage = (page: Page, corrections: Corrections): Result.Result<CheckedPage, string> => {
  const number = wholeOf(page?.position)
  if (number === null)
    return Result.fail(
      `a page's position must be ${POSITION}. A stream that has only opaque tokens needs SourcePlugin.make`,
    )
  const wrong = (problem: string) => Result.fail(`the page at position ${number} ${problem}`)
  const { events } = page
  if (!Array.isArray(events)) return wrong("needs `events`, an array")
  const time = timeOf(page.time)
  if (time === null) return wrong("needs a `time`: a Date, ms since 1970, or an ISO 8601 text with its time zone")
  if (time >= 1e9 && time < 1e10)
    return wrong(`has the \`time\` ${time}, which looks like seconds; multiply it by 1000`)
  const hash = corrections === undefined ? `${number}` : hashOf(page.hash)
  if (hash === null)
    return wrong("needs a `hash` that changes with its events, such as a revision, because the plugin sets corrections")
  const parent = corrections === "forks" ? hashOf(page.parent) : null
  const index = page.index == null ? null : (wholeOf(page.index) ?? -1)
  if (index !== null && (index < 0 || index > INDEXED.maxIndex || events.length > INDEXED.maxEvents))
    return wrong(
      `needs an \`index\` from 0 to ${INDEXED.maxIndex} and at most ${INDEXED.maxEvents} events, or no \`index\``,
    )
  return Result.succeed({ number, hash, parent, time, index, events })
}

/** Why a page cannot follow another in one answer, or the position after which the answer was to begin. */
const orderProblem = (page: CheckedPage, before: CheckedPage | number, corrections: Corrections): string | null => {
  const last = typeof before === "number" ? before : before.number
  if (page.number > last) return null
  if (typeof before === "number")
    return `it was asked for the pages after position ${last}, but returned position ${page.number}`
  if (page.number < last) return `position ${page.number} follows position ${last}; return the oldest page first`
  if (corrections !== undefined)
    return `two pages have position ${last}; with corrections, return all events of a position in one page`
  const isRising =
    page.index === null || before.index === null ? page.index === before.index : page.index > before.index
  return isRising
    ? null
    : `the \`index\` of the pages at position ${last} must rise; order them by position, then by index`
}

/** Why a page of a stream with forks is not linked to the position before it. Block 0 or 1 may begin a chain. */
const linkProblem = ({ number, parent }: CheckedPage, last: number): string | null => {
  if (number !== last + 1) return `position ${number} follows position ${last}; with forks, positions have no gaps`
  return parent === null && number > 1
    ? `the page at position ${number} needs a \`parent\`, the hash of the page before it`
    : null
}

/** A JSON text that equal pages or events share. It is empty for a value that JSON cannot hold. */
export const textOf = (given: unknown): string =>
  Result.try(() => JSON.stringify(given, (_, value) => (typeof value === "bigint" ? `${value}` : value))).pipe(
    Result.getOrElse(() => ""),
  )

/** Whether two pages with events are equal, as when the requests of a paginated read overlap. */
const hasRepeat = (pages: ReadonlyArray<Page>): boolean =>
  pages.length > 1 &&
  Map.groupBy(pages, textOf)
    .values()
    .some((alike) =>
      alike.some((page, i) => page.events.length > 0 && alike.slice(0, i).some((one) => isDeepStrictEqual(one, page))),
    )

/**
 * Joins the pages of one answer into positions, or says what is wrong with them.
 *
 * @param after the position after which they were asked for
 * @param isBeginning whether nothing lies before them, so that the first needs no parent
 */
export const positionsOf = (
  answer: unknown,
  { after, isBeginning, corrections }: { after: number; isBeginning: boolean; corrections: Corrections },
): Result.Result<ReadonlyArray<Position>, string> => {
  if (!Array.isArray(answer)) return Result.fail("it must return an array of pages, each { position, time, events }")
  const positions: Array<Position & { readonly events: Array<PlacedEvent> }> = []
  let before: CheckedPage | undefined
  for (const given of answer) {
    const checked = checkPage(given, corrections)
    if (Result.isFailure(checked)) return Result.fail(checked.failure)
    const page = checked.success
    const isLinked = corrections === "forks" && (before !== undefined || !isBeginning)
    const problem =
      orderProblem(page, before ?? after, corrections) ?? (isLinked ? linkProblem(page, before?.number ?? after) : null)
    if (problem !== null) return Result.fail(problem)
    const { number, hash, time, index } = page
    if (number !== before?.number)
      positions.push({ number, hash, parent: isLinked ? page.parent : null, time, events: [] })
    const { events } = positions.at(-1)!
    for (const [nth, raw] of page.events.entries())
      events.push({ raw, time, ...(index === null ? { secondary: events.length, index: 0 } : placeOf(index, nth)) })
    before = page
  }
  // Only an `index` tells a repeated page from an equal one.
  const unindexed = (answer as ReadonlyArray<Page>).filter(({ index }) => index == null)
  for (const [number, pages] of Map.groupBy(unindexed, ({ position }) => wholeOf(position)))
    if (hasRepeat(pages))
      return Result.fail(
        `position ${number} has the same page twice; return it once, or give each page an \`index\` if both are real`,
      )
  return Result.succeed(positions)
}
