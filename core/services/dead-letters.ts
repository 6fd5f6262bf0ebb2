import { Context, Effect, Layer } from "effect"
import type { NotOwner, StorageError } from "../storage/error.ts"
import type { DeadLetterRow, LetterFilter, NoReplay } from "../storage/dead-letter.ts"
import type { LetterGroup, Storage } from "../storage/storage.ts"
import type { DiscardOptions, ReplayCounts, ReplayOptions } from "./dead-letters/across-networks.ts"
import type { Engine } from "../runtime/engine/engine.ts"
import type { Conflict, InvalidPosition, NotFound, NotReplayable } from "../definitions/error.ts"
import type { LetterSelection } from "../history/replays/selection.ts"
import type { SetAsideCode } from "../model/set-aside.ts"

export type { DiscardOptions, LetterFilter, LetterSelection, NoReplay, ReplayCounts, ReplayOptions }

/** A delivery that failed permanently or used up its retries. It is kept until it is replayed or discarded. */
export interface DeadLetter extends Omit<DeadLetterRow, "cause" | "autoReplay"> {
  /** The dead letter's id, which is opaque and stable. */
  readonly id: string
  readonly replayable: boolean
  /** The error code that a replay would return. `CONFLICT` while its sink is unavailable or a replay is running. */
  readonly whyNot: NoReplay | "CONFLICT" | null
  /** What discarding it would lose. It is set for a retraction whose match is not back on the chain. */
  readonly warning?: string
  /** Set for a payment that is set aside. Only `replay`, or a `replayAll` that names the payment or its recipient, sends it. */
  readonly setAside?: { readonly code: SetAsideCode; readonly paymentId: string }
}

/** A page of dead letters, oldest first, as `DeadLetters.list` returns it. */
export interface DeadLetterPage {
  readonly items: ReadonlyArray<{ readonly cursor: string; readonly node: DeadLetter }>
  readonly hasNextPage: boolean
  /** The cursor of the last item, or null on an empty page. */
  readonly endCursor: string | null
  /** The number of selected dead letters on all pages. */
  readonly totalCount: number
}

/** The dead letters that have the same sink and the same cause, as `DeadLetters.groups` counts them. */
export interface DeadLetterGroup extends LetterGroup {
  /** The group's id. Pass it as `group` to select its dead letters. */
  readonly id: string
}

/** Selects a page of dead letters, for `DeadLetters.list`. */
export interface DeadLettersRequest extends LetterSelection {
  /** The page size, clamped to 1 to 1000. */
  readonly first: number
  /** The cursor of an item, or null for the oldest. */
  readonly after: string | null
}

/** How a replay ended. */
export interface DeadLetterReplay {
  /** Whether it was delivered. A payment that was set aside, or an unjudged event that matches, is only queued. */
  readonly delivered: boolean
  /** The updated dead letter, if the replay failed. */
  readonly deadLetter: DeadLetter | null
  /** Set if an unjudged event turned out not to match, so that it was removed without being sent. */
  readonly warning?: string
}

export type Change<A> = Effect.Effect<A, NotFound | Conflict | NotOwner | StorageError>

/** Deliveries that failed permanently or used up their retries. They are kept until replayed or discarded. */
export class DeadLetters extends Context.Service<
  DeadLetters,
  {
    /**
     * Lists dead letters, oldest first. Like the other methods, it fails with `NotFound` for an unknown sink or monitor
     * without dead letters.
     *
     * @example
     * ```ts
     * import { Effect } from "effect"
     * import { DeadLetters } from "blockwatcher"
     *
     * const program = Effect.gen(function* () {
     *   const deadLetters = yield* DeadLetters
     *   const page = yield* deadLetters.list({ sink: "alerts", first: 50, after: null })
     *   for (const { node } of page.items) yield* Effect.log(node.id, node.reason)
     * })
     * ```
     */
    readonly list: (
      request: DeadLettersRequest,
    ) => Effect.Effect<DeadLetterPage, NotFound | InvalidPosition | StorageError>
    /** The `first` largest groups (50 by default, at most 1000) of dead letters with one sink and one cause. */
    readonly groups: (
      selection?: LetterSelection,
      first?: number,
    ) => Effect.Effect<ReadonlyArray<DeadLetterGroup>, NotFound | StorageError>
    /** The networks that have selected dead letters, with their number. */
    readonly networks: (
      selection: LetterSelection,
    ) => Effect.Effect<ReadonlyArray<{ readonly network: string; readonly letters: number }>, NotFound | StorageError>
    /**
     * Sends a dead letter again with its sink's current config and full retries, and removes it on success. Replays run
     * one at a time per network and sink, alongside normal deliveries. `Conflict` while the sink is unavailable.
     * An event on which a read, the predicate or the gate failed is judged anew for all its sinks, and sent only if it
     * matches. `sendUnjudged` sends it as it is, with null for whatever could not be read, and so do all later replays. If
     * the source cannot read the past, that is the only way to replay such an event.
     *
     * Such an event is too late for an `edge` or `absence` gate that has since seen a later event with its key, or whose
     * monitor now matches something else. An `absence` gate ignores it. An `edge` gate sends it as a plain match, unless the
     * monitor is unchanged and the key's alert is firing.
     *
     * A payment that is set aside goes to all ledgers of its monitor and to the feed, like a new match. If a move has set it
     * aside for another monitor too, it is discarded there.
     *
     * A replay ignores the sink's `throttle` and `aggregate`. It keeps the delivery id, so a receiver that caches responses
     * must add the header `blockwatcher-attempt` to its key. If a crash interrupts it, the dead letter remains, although the
     * match may have arrived.
     */
    readonly replay: (
      id: string,
      options?: { readonly sendUnjudged?: boolean },
    ) => Effect.Effect<DeadLetterReplay, NotReplayable | NotFound | Conflict | NotOwner | StorageError>
    /**
     * Replays a network's oldest `first` dead letters (clamped to 1 to 10,000) after the cursor `after`. Those that
     * cannot be sent now are skipped and do not count towards `first`. If a sink turns out to be down, its remaining
     * ones are skipped too. Without `network`, the networks take turns, and one that cannot replay now is skipped.
     * An event on which a read, the predicate or the gate failed is judged anew, and sent only if it matches. Payments that are
     * set aside are skipped, unless the options name them.
     *
     * @example
     * ```ts
     * import { Effect } from "effect"
     * import { DeadLetters } from "blockwatcher"
     *
     * const program = Effect.gen(function* () {
     *   const deadLetters = yield* DeadLetters
     *   // The receiver is back, so send it the oldest 1,000 that it missed.
     *   const counts = yield* deadLetters.replayAll({ sink: "alerts" }, 1000)
     * })
     * ```
     */
    readonly replayAll: (
      selection: LetterSelection,
      first: number,
      after?: string | null,
      options?: ReplayOptions,
    ) => Effect.Effect<ReplayCounts, NotFound | Conflict | InvalidPosition | NotOwner | StorageError>
    /** Stops all replays for the rest of this runtime's life. Call it before shutting down. */
    readonly endReplays: Effect.Effect<void>
    /**
     * Discards a dead letter without sending it. The sink still gets any later retraction of its match. Read its `warning`
     * first: a discarded retraction can leave a deposit credited, which only the log then says.
     *
     * A payment that is set aside is discarded for good, for all ledgers of its monitor. Whoever has it gets its retraction.
     */
    readonly discard: (id: string) => Change<void>
    /** Discards the selected dead letters, and returns how many. */
    readonly discardAll: (selection: LetterSelection, options?: DiscardOptions) => Change<number>
    /**
     * Queues a sink's dead retractions again, oldest first, and returns how many. Skips those whose match is canonical
     * again.
     */
    readonly offerRetractions: (network: string, sink: string) => Change<number>
  }
>()("blockwatcher/DeadLetters") {
  static readonly layer: Layer.Layer<DeadLetters, never, Engine | Storage> = Layer.unwrap(
    Effect.promise(async () => (await import("./dead-letters/layer.ts")).layerDeadLetters),
  )
}
