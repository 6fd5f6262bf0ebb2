/* Reads the blocks that differ again, and searches beside the range for payments that were mined again. */
import { Effect } from "effect"
import type { CommandFailed } from "../../client/command-failed.ts"
import { type Found, isWithin, scan, type Scan } from "./chain.ts"
import type { ChainReading } from "./evidence.ts"
import { readFates } from "./fates.ts"
import type { Blocks } from "./report.ts"
import type { Setting } from "./setting.ts"
import type { Judged } from "./verdict.ts"

/** Blocks that are at most this far apart are read together, because each backtest costs some calls of its own. */
const NEARBY = 4

/** How many blocks before a suspected orphan, and after the range, are searched for its payment. */
const SEARCH = { before: 128, after: 10_000 }

/** Joins blocks into ranges. `joins` says whether a range that ends at one block may grow to the next. */
export const rangesOf = (
  blocks: Iterable<number>,
  joins = (last: number, next: number) => next - last <= NEARBY,
): ReadonlyArray<Blocks> => {
  const ranges: Array<{ from: number; to: number }> = []
  for (const block of [...new Set(blocks)].toSorted((a, b) => a - b)) {
    const last = ranges.at(-1)
    if (last !== undefined && joins(last.to, block)) last.to = block
    else ranges.push({ from: block, to: block })
  }
  return ranges
}

const searchBeside = Effect.fnUntraced(function* (setting: Setting, first: Scan, earliest: number) {
  const head = (yield* scan(setting, { last: "1" }, "EVER")).to
  const ranges = [
    { from: Math.max(1, earliest - SEARCH.before), to: first.from - 1 },
    { from: first.to + 1, to: Math.min(head, first.to + SEARCH.after) },
  ].filter(({ from, to }) => from <= to)
  const scans = yield* Effect.forEach(ranges, (range) => scan(setting, range, "EVER", setting.receipts))
  const gap = [first, ...scans].flatMap(({ unread }) => unread).find(({ to }) => to >= earliest)
  const later = head > first.to + SEARCH.after ? "it may have been mined again after the range; leave out --to" : null
  return {
    found: scans.flatMap(({ found }) => found),
    doubt: gap === undefined ? later : `it may have been mined again in the unread block ${gap.from}`,
  }
})

/**
 * Which of these matches, that the ledger's lists lacked at the time, pay an address that has moved to or from another
 * ledger's list. That ledger has got them, so a backfill would credit them twice. An address that both list has not moved.
 */
const movedAmong = Effect.fnUntraced(function* (setting: Setting, range: Blocks, unlisted: ReadonlyArray<Found>) {
  const { monitors, otherMonitors } = setting
  if (unlisted.length === 0 || otherMonitors.length === 0) return []
  const paymentsOf = (selecting: ReadonlyArray<string>, lists: "THEN" | null) =>
    Effect.map(
      scan({ ...setting, monitors: selecting }, range, lists),
      ({ found }) => new Set(found.map(({ paymentId }) => paymentId)),
    )
  const theirs = yield* paymentsOf(otherMonitors, "THEN")
  const taken = unlisted.filter(({ paymentId }) => paymentId !== null && theirs.has(paymentId))
  if (taken.length === 0) return []
  const shared = (yield* paymentsOf(monitors, null)).intersection(yield* paymentsOf(otherMonitors, null))
  return taken.filter(({ paymentId }) => !shared.has(paymentId))
})

/**
 * Reads the blocks of these differences with receipts and the lists of their time, and also plainly. A match that only
 * the former read has is omitted by a node, and one that only the latter has was not listed.
 */
export const readAgain = Effect.fnUntraced(function* (
  setting: Setting,
  first: Scan,
  differences: ReadonlyArray<Judged>,
): Effect.fn.Return<ChainReading, CommandFailed> {
  const blocks = differences.flatMap(({ payment, entry }) => (payment ?? entry)!.block ?? [])
  const hidden = new Map<string, "omitted" | "unlisted" | "moved">()
  // A payment's absence from a later reading disproves nothing, because a node may omit it. The loss of its block does.
  const lacking = differences.flatMap(({ payment, entry }) => (entry === undefined ? payment!.matches : []))
  const fateOf = yield* readFates(setting, lacking)
  const replaced = new Set(lacking.filter((match) => fateOf(match).stands === false))
  const found: Array<ReadonlyArray<Found>> = [first.found.filter((match) => !replaced.has(match))]
  for (const range of rangesOf(
    blocks.filter((block) => isWithin(first, block) && !first.unread.some((gap) => isWithin(gap, block))),
  )) {
    const plain = yield* scan(setting, range, "EVER")
    const thorough = yield* scan(setting, range, "THEN", true)
    for (const [one, other, cause] of [
      [plain, thorough, "unlisted"],
      [thorough, plain, "omitted"],
    ] as const) {
      const ids = new Set(other.found.map(({ match }) => match))
      for (const { match } of one.found) if (other.unread.length === 0 && !ids.has(match)) hidden.set(match, cause)
    }
    const unlisted = plain.found.filter(({ match }) => hidden.get(match) === "unlisted")
    for (const { match } of yield* movedAmong(setting, range, unlisted)) hidden.set(match, "moved")
    found.push(plain.found, thorough.found)
  }
  const earliest = differences
    .filter(({ payment, verdict }) => payment === undefined && verdict.kind !== "doubled")
    .reduce((least, { entry }) => Math.min(least, entry!.block ?? least), Infinity)
  const beside = earliest === Infinity ? { found: [], doubt: null } : yield* searchBeside(setting, first, earliest)
  return { found: [...found, beside.found].flat(), hidden, doubt: beside.doubt }
})
