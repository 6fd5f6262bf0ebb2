/* Replays and discards the dead letters of all networks, by asking the owner of each in turn. */
import { Effect, Option, Result, Schema } from "effect"
import { fromBase64Url, toBase64Url } from "../../base/base64url.ts"
import { Conflict, type InvalidPosition, type NotFound } from "../../definitions/error.ts"
import type { BulkOutcome } from "../../history/replays/replay-all.ts"
import { type LetterSelection, namesNothing } from "../../history/replays/selection.ts"
import type { NotOwner, StorageError } from "../../storage/error.ts"

export interface DiscardOptions {
  /** Confirms that all are meant. It is required if the selection names no network, sink, monitor or group. */
  readonly all?: boolean
  /** The most to discard, the oldest of a network first. */
  readonly first?: number
  /** Keeps those whose `createdAt` is later, so that none is discarded that the operator has not seen. */
  readonly until?: Date
}

export interface ReplayOptions {
  /** Sends the events on which a read, a predicate or a gate failed as they are, although they may not be matches. */
  readonly sendUnjudged?: boolean
  /**
   * Sends only the payments to this address that are set aside. If the address has been listed again, it may have a new
   * owner, so they are skipped.
   */
  readonly recipient?: string
  /** Sends only this payment, which is set aside. */
  readonly paymentId?: string
}

/** The result of a bulk replay. */
export interface ReplayCounts extends Omit<BulkOutcome, "end"> {
  /**
   * Where to continue: after the last dead letter selected, or before the first selected one that was skipped. Null if
   * no replayable ones follow.
   */
  readonly endCursor: string | null
}

type Failure = NotFound | Conflict | NotOwner | StorageError
type Replayed = Effect.Effect<ReplayCounts, Failure | InvalidPosition>
type Discarded = Effect.Effect<number, Failure>

export type OfNetwork = LetterSelection & { readonly network: string }

/** The bulk operations, for one network. */
export interface NetworkLetters {
  readonly replayAll: (selection: OfNetwork, first: number, after: string | null, options: ReplayOptions) => Replayed
  readonly discardAll: (selection: OfNetwork, limits: Omit<DiscardOptions, "all">) => Discarded
}

/** The most dead letters that one call replays. */
export const MAX_REPLAYS = 10_000

/**
 * How far a replay across networks has come: the cursor for the networks that were not asked yet, and then each other
 * network with its own cursor, which is null once it is finished.
 */
const Progress = Schema.fromJsonString(
  Schema.Tuple([
    Schema.NullOr(Schema.String),
    Schema.Array(Schema.Tuple([Schema.String, Schema.NullOr(Schema.String)])),
  ]),
)

/** Decodes the cursor of a replay across networks. Any other cursor comes from `list`, and holds for all networks. */
const progressOf = (after: string | null): typeof Progress.Type =>
  Option.getOrElse(Schema.decodeUnknownOption(Progress)(fromBase64Url(after ?? "")), () => [after, []])

const cursorOf = (progress: typeof Progress.Type): string => toBase64Url(Schema.encodeSync(Progress)(progress))

export const acrossNetworks = (
  networksOf: (
    selection: LetterSelection,
  ) => Effect.Effect<ReadonlyArray<{ readonly network: string; readonly letters: number }>, NotFound | StorageError>,
  one: NetworkLetters,
): {
  readonly replayAll: (
    selection: LetterSelection,
    first: number,
    after?: string | null,
    options?: ReplayOptions,
  ) => Replayed
  readonly discardAll: (selection: LetterSelection, options?: DiscardOptions) => Discarded
} => ({
  replayAll: Effect.fnUntraced(function* (selection, first, after = null, options = {}) {
    let left = Math.max(1, Math.min(first, MAX_REPLAYS))
    if (selection.network !== undefined)
      return yield* one.replayAll({ ...selection, network: selection.network }, left, after, options)
    const [start, asked] = progressOf(after)
    const cursors = new Map(asked)
    const results: Array<ReplayCounts> = []
    const networks = yield* networksOf(selection)
    for (const { network, letters } of networks) {
      const cursor = cursors.get(network)
      if (cursor === null || left <= 0) continue
      const replayed = yield* Effect.result(one.replayAll({ ...selection, network }, left, cursor ?? start, options))
      if (Result.isFailure(replayed) && replayed.failure._tag === "InvalidPosition") return yield* replayed.failure
      // One network that cannot replay now must not hold up the others.
      const result = Result.getOrElse(replayed, ({ message }): ReplayCounts => {
        return {
          delivered: 0,
          failed: 0,
          skipped: letters,
          whySkipped: [message],
          endCursor: null,
        }
      })
      results.push(result)
      cursors.set(network, result.endCursor)
      left -= result.delivered + (result.matched ?? 0) + (result.unmatched ?? 0) + result.failed
    }
    const sumOf = (count: Exclude<keyof ReplayCounts, "whySkipped" | "endCursor">) =>
      results.reduce((sum, result) => sum + (result[count] ?? 0), 0)
    const isFinished = networks.every(({ network }) => cursors.get(network) === null)
    return {
      delivered: sumOf("delivered"),
      ...(results.some((result) => "matched" in result) && {
        matched: sumOf("matched"),
        unmatched: sumOf("unmatched"),
      }),
      failed: sumOf("failed"),
      skipped: sumOf("skipped"),
      whySkipped: [...new Set(results.flatMap(({ whySkipped }) => whySkipped))],
      endCursor: isFinished ? null : cursorOf([start, [...cursors]]),
    }
  }),

  discardAll: Effect.fnUntraced(function* (selection, { all = false, ...limits } = {}) {
    if (selection.network !== undefined)
      return yield* one.discardAll({ ...selection, network: selection.network }, limits)
    if (namesNothing(selection) && !all) {
      const reason =
        "nothing was discarded: name a network, sink, monitor or group, or set `all` to discard from all of them"
      return yield* new Conflict({ reason })
    }
    let discarded = 0
    for (const { network, letters } of yield* networksOf(selection)) {
      // Not those that arrive meanwhile: the operator has not seen them.
      const first = Math.min(letters, (limits.first ?? Infinity) - discarded)
      if (first > 0) discarded += yield* one.discardAll({ ...selection, network }, { ...limits, first })
    }
    return discarded
  }),
})
