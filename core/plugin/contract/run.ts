/* What the runtime and a running source tell each other. */
import type { Effect } from "effect"
import type { ChainDepth, Confirmations } from "../../model/confirmations.ts"
import type { Cursor } from "../../model/cursor.ts"
import type { Fields } from "../../model/fields.ts"
import type { Answers } from "./answers.ts"
import type { ListViews } from "./lists.ts"
import type { Upkeep } from "./preset.ts"
import type { Anchor, SourceRecord, SourceBatch, LateBatch } from "./batch.ts"

export interface Custody {
  readonly watch: string
  /** Whether the monitor works, and pages for the loss of a wallet's holding. */
  readonly isKeeper: boolean
  /** Whether the monitor's `since` comes from a replacement of it. Its earlier samples are then its own, and still count. */
  readonly isReplaced: boolean
  /** The other canonical addresses of the watch on this network that are not inspected yet, or whose keepers have not begun. */
  readonly awaited: () => ReadonlyArray<string>
  /** @internal What the monitor's matches tell, as its preset declared it. */
  readonly reveals: Upkeep["reveals"]
  /** @internal Whether one event can make the monitor critical. A gate that counts, adds up or waits needs more than one. */
  readonly canPage: boolean
  /** @internal Whether an event with these fields would be critical. A source can so judge what has not happened yet. */
  readonly wouldPage: (fields: Fields) => boolean
}

/**
 * What one monitor wants from a source. The source reads the events that `selector` selects, and marks each with this
 * `id`.
 */
export interface Interest<Selector> {
  readonly id: string
  readonly selector: Selector
  /**
   * Whether the monitor may need an event of which only these fields are known. Leave out what is not fetched yet; null
   * means absent. If it returns false, the source can drop the event. The runtime always sets it.
   */
  readonly mayMatch?: (fields: Fields) => boolean
  /**
   * Whether the monitor's predicate may hold for an event of which only these fields are known. This differs from
   * `mayMatch` for gates such as `edge`, which also need events that are no hits.
   */
  readonly mayHit?: (fields: Fields) => boolean
  /**
   * The revision of the monitor's selector, predicate and gate. `late` ignores the events from before a change of it,
   * unless it is given their `selector`.
   */
  readonly revision?: string
  /** True if an event that is held back and emitted late can cause a false alert, as with the gate `absence`, unless its deferral has `holdsClock`. */
  readonly mustBeOnTime?: boolean
  /**
   * Set until a new monitor of a watch takes effect: it must judge everything after this primary. The runtime rechecks those
   * primaries for events. A source that takes samples emits their samples late, or reports them as `skipped`.
   */
  readonly since?: number | undefined
  /**
   * Returns the monitor's current role in its watch, or undefined if no watch derives it. A source needs it because
   * funds that move between the holdings of one watch have not left while a monitor with `isKeeper` guards them.
   */
  readonly custody?: (() => Custody | undefined) | undefined
  /** The views of the lists that the selector's description names, if it names any. */
  readonly lists?: ListViews
}

/** One version of the monitors' selectors. A higher version replaces it completely. */
export interface InterestSet<Selector> {
  readonly version: number
  readonly interests: ReadonlyArray<Interest<Selector>>
}

/** What a source has found out about one part of a selector. It replaces the last finding with the same subject. */
export interface Finding {
  /** The interest that the finding is about. One about an earlier revision is ignored. */
  readonly interest: Pick<Interest<unknown>, "id" | "revision">
  /** The part of the selector, such as a read or an address. */
  readonly subject: string
  /** `error` if the monitor cannot see what it should; `warning` if that is only probable, or may pass by itself. */
  readonly level: "error" | "warning"
  /** What is wrong and what to do; null if nothing is. */
  readonly problem: string | null
  /** @internal The text for a monitor that a watch derives, if `problem` advises an edit. Nobody can edit such a monitor. */
  readonly ifDerived?: string | undefined
  /** @internal Set if the events are not missed, but wait for their reads. */
  readonly isWait?: boolean | undefined
  /** @internal Set for a warning that an outside service hides something, which no edit of the monitor would repair. */
  readonly isOfService?: boolean | undefined
  /** @internal Makes the finding count as a batch's `decoding` at this primary, so it is stored until an event decodes. */
  readonly decodedAt?: number | undefined
}

/** Where a run resumes, and what earlier runs stored. */
export interface Resume {
  readonly cursor: Cursor
  /** The stored anchors at or before `cursor`, newest first. */
  readonly anchors: ReadonlyArray<Anchor>
  /** How many primaries before the current cursor can still be rolled back. Keep anchors that far back. */
  readonly depth: number
  /** The stored records, in no particular order. */
  readonly records: ReadonlyArray<SourceRecord>
  /** Where the network started: nothing before it was ever emitted. Null if no longer known. */
  readonly start: Cursor | null
}

/** What a running source is given. */
export interface SourceRun<Selector> {
  /** Where the run resumes. It must emit everything after `resume.cursor`, which can be in the middle of a block. */
  readonly resume: Resume
  /** The current interests. Read them again for each batch that you fetch. */
  readonly interests: Effect.Effect<InterestSet<Selector>>
  /**
   * The ids of interests that have not taken effect, while a backfill waits for that. A source with nothing to read should
   * emit an empty batch for them.
   */
  readonly awaited?: Effect.Effect<ReadonlyArray<string>>
  /**
   * Whether a sink or action of the network may keep a ledger, so that no advice may be to skip events.
   *
   * @internal
   */
  readonly mayKeepLedger?: () => boolean
  /**
   * The anchors that are stored now, newest first. Late matches, gates and backfills add some that the run did not emit.
   *
   * @internal
   */
  readonly storedAnchors?: Effect.Effect<ReadonlyArray<Anchor>>
  /** Stores what cannot be read again later, so that a restart or a replay emits the same events. */
  readonly answers?: Answers
  /** Emits the next batch. Waits while the pipeline is full. */
  readonly emit: (batch: SourceBatch) => Effect.Effect<void>
  /**
   * Emits events that an earlier batch missed. Waits while the pipeline is full. To defer an event on purpose:
   *
   * 1. Leave it out of its batch, and add a record with the plugin's `deferralKey` to that batch.
   * 2. When it is ready, check that `interest.selector` is unchanged. If not, read it again or report it as `skipped`.
   * 3. Call this with `selector`, `deferral` and `reasonIfIgnored`: once for each deferral, even without events.
   * 4. Forget the record in a later batch.
   */
  readonly late: (batch: LateBatch) => Effect.Effect<void>
  /** Reports the newest cursor that is known to exist. */
  readonly head: (cursor: Cursor) => Effect.Effect<void>
  /**
   * Reports each poll that was answered, also without news. The runtime judges by it whether events are seen in time.
   * Without it, lag is inferred from heads and batches, which can take an hour, so emit batches also without events.
   */
  readonly polled?: (poll: SourcePoll) => Effect.Effect<void>
  /**
   * @internal The confirmations that the network's sinks and actions wait for. Call it before each poll. If a source never
   * does, those sinks get a fault.
   */
  readonly waits?: () => ReadonlyArray<Confirmations>
  /**
   * @internal Reports how deep the emitted blocks are, while `waits` has any. Call it after a poll, and only once those
   * blocks are known to be on the chain of that poll.
   */
  readonly confirm?: (depth: ChainDepth) => Effect.Effect<void>
  /** @internal When a poll must find out whether the chain has halted, or Infinity. The usual wait can be too long for that. */
  readonly pollDueAt?: () => number
  /** Reports why the source is not advancing (shown as the network's `error`), or null once it recovers. */
  readonly trouble: (reason: string | null) => Effect.Effect<void>
  /** Reports a normal wait, such as for confirmations (shown as the network's `waitingFor`), or null when there is none. */
  readonly waiting?: (reason: string | null) => Effect.Effect<void>
  /** Reports why a monitor is or may be blind (shown as its `error` or `warning`). Findings outlast the run. */
  readonly report?: (finding: Finding) => Effect.Effect<void>
  /**
   * Reports that the chain may have lost everything after `to`, without proof. Returns the command that rewinds the network
   * there, for use in a message. Until the next head or batch, that rewind is accepted even before the network's start.
   */
  readonly offerRewind?: (to: Cursor) => Effect.Effect<string>
}

/**
 * How a run ended without an error: the stream is complete, or everything after `from` is orphaned. The runtime then
 * retracts the matches after `from`, and calls `run` again from there.
 */
export type SourceOutcome =
  | { readonly _tag: "Completed" }
  | { readonly _tag: "Invalidated"; readonly from: Cursor; readonly cause: string }

/** The newest primary that exists, and the newest that a run would emit. */
export interface SourceHead {
  readonly latest: number
  readonly confirmed: number
  /** @internal Says how old `latest` is if its node is behind a public chain, and otherwise gives null. It may ask the node. */
  readonly staleness?: Effect.Effect<string | null> | undefined
}

/** What a poll has found. Times are in ms. */
export interface SourcePoll extends SourceHead {
  /** The time of `latest`. Without it, that comes from the batches' `times`. */
  readonly time?: number | null | undefined
  /** The longest wait until the next poll. It enables the fault `source_stalled`, so leave it out if the source only waits for news. */
  readonly intervalMs?: number | undefined
  /**
   * How the chain's times relate to the clock, if they are real: `exact` if a new primary has the current time, or else
   * the age that the chain's head never reaches. It enables the fault `head_old`.
   */
  readonly clock?: "exact" | { readonly maxAgeMs: number } | undefined
  /**
   * Set it if the chain decides what is `confirmed`: the time of that primary, and the longest wait that is usual. It
   * enables the fault `finality_stalled`. With `primary`, it describes an earlier primary, which a sink waits for.
   */
  readonly finality?:
    | { readonly time: number; readonly usualMs?: number | undefined; readonly primary?: number | undefined }
    | undefined
  /** @internal Set if `confirmed` is a guess, because no node has the tag that the network waits for. Ledgers then wait. */
  readonly isAssumed?: boolean | undefined
  /** @internal The chain has halted if its head stands still for this long. It enables the fault `chain_silent`. */
  readonly standstillMs?: number | undefined
  /**
   * @internal How the chain makes its blocks. Set it if `standstillMs` holds only for regular blocks, and there may be
   * others.
   */
  readonly rhythm?: Rhythm | undefined
}

/** @internal How a chain makes its blocks. The effects ask the polled node, and are run only while the head stands still. */
export interface Rhythm {
  /** The label of the polled node. */
  readonly node: string
  /** The block time that the polls have measured. */
  readonly blockMs: number | null
  /** Whether the chain is known to make blocks without transactions, or never to lack any. */
  readonly isNeverIdle: boolean
  /** Whether the node says that it mines only for transactions. */
  readonly isOnDemand: Effect.Effect<boolean>
  /** Reads what the blocks before the head show. The result is null if they cannot be read now. */
  readonly past: Effect.Effect<PastBlocks | null>
}

/** @internal What the blocks before a head show. */
export interface PastBlocks {
  /** The block time, if they came so regularly that `standstillMs` without one means a halt. */
  readonly regularMs: number | null
  /** Otherwise, the longest pause that is normal. Infinity if the chain may make blocks only on demand. */
  readonly pauseMs: number
}
