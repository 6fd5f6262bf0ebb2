/* What a source or its plugin may add to the base in ../source.ts. The members of each capability are optional. */
import { Context, Effect, type Stream } from "effect"
import type { BlockTime } from "../../model/block-time.ts"
import type { Confirmations } from "../../model/confirmations.ts"
import type { Cursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Problem } from "../../model/problem.ts"
import type { Answers } from "./answers.ts"
import type { SourceRecord } from "./batch.ts"
import type { Egress } from "../egress.ts"
import { type PluginRefused, type SourceError, SourceUnavailable } from "./error.ts"
import type { Located, Malformed, Subject } from "./locate.ts"
import type { TransactionContext, TransactionFacts } from "./transaction.ts"
import type { Arrival, Forecast, Inspection, InspectOptions, Preset, Refresh, WatchedHolder } from "./preset.ts"
import type { NetworkPurpose, RecognisedNode } from "./recognised-node.ts"
import type { Secrets } from "../secrets.ts"
import type { Wording } from "./wording.ts"
import type { Anchor, LateBatch, Skipped } from "./batch.ts"
import type { Interest, InterestSet, Resume, SourceHead } from "./run.ts"

/** Where the config says that a network starts. */
export interface ConfiguredStart {
  /** The setting as text, up to 1,000 characters. A different text means that the operator changed it. */
  readonly setting: string
  /** The cursor that it names; null if that depends on when it is resolved. */
  readonly cursor: Cursor | null
}

/** The already emitted primaries `from` to `to`, inclusive, with the stored anchors and records. */
export interface RecheckRequest<Selector> extends Pick<Resume, "anchors" | "records"> {
  readonly from: number
  readonly to: number
  readonly interests: InterestSet<Selector>
  /** The answers that runs have stored. Their `put` stores nothing. */
  readonly answers?: Answers
  /** Stores answers for real, unlike `answers.put`. Use it for one that could differ when it is read again. */
  readonly keep?: Answers["put"]
  /**
   * Reads the events of the matches that are stored in a range of primaries. Beyond the journal, only they show what the
   * network has read.
   *
   * @internal
   */
  readonly storedEvents?: (from: number, to: number) => Effect.Effect<ReadonlyArray<JsonObject>>
  /**
   * Asks for the cheapest read, with only the requests that the run can spare, and without samples.
   *
   * @internal
   */
  readonly isSpare?: boolean
}

/** One piece of a recheck: the primaries after the previous piece, up to and including `to`. */
export interface RecheckedPiece {
  readonly to: number
  /** All events of this piece's primaries, and the records that are new. Null if nothing was read. */
  readonly batch: LateBatch | null
  /** Why events may still be missing from this piece, and what to do; null if it is complete. */
  readonly problem: string | null
  /** By interest: why its events cannot be looked for yet. The rest of the range then counts as unchecked for it. */
  readonly pending?: ReadonlyMap<string, string>
  /**
   * How many calls to the node this piece took, if the request has `isSpare`.
   *
   * @internal
   */
  readonly calls?: number
  /**
   * The primaries of this piece whose events only some interests miss.
   *
   * @internal
   */
  readonly skipped?: ReadonlyArray<Skipped>
}

/** Capability: more exact second reads of what was emitted. */
export interface Rereading<Selector> {
  /** Recognises the events that `scan` reads again. */
  readonly fingerprint?: LateBatch["fingerprint"]
  /** Reads emitted primaries again, as thoroughly as it can, while `run` continues. Without it, a recheck uses `scan`. */
  readonly recheck?: (request: RecheckRequest<Selector>) => Stream.Stream<RecheckedPiece, SourceError>
}

/** @internal What one node has on its canonical chain. */
export interface NodeAnswer {
  /** The hash at the block's height, or null if the node has not reached that. */
  readonly hash: string | null
  /** Whether it has the block `end`. */
  readonly hasEnd: boolean
  /** Whether the transaction has succeeded in another block. */
  readonly hasTransaction: boolean
  /** That block, if the node serves it. */
  readonly minedIn?: Anchor | undefined
}

/** A payment that a ledger has credited, or is about to. */
export interface PaymentClaim {
  /** The block to read. It differs from the event's if the transaction was mined again. */
  readonly block: Anchor
  /** The event as it was matched, in JSON. Its monitor may have changed since. */
  readonly event: JsonObject
  readonly paymentId: string | null
  /** Without a payment's id: how many equal events of the transaction are credited already. The chain must have one more. */
  readonly equalBefore: number
  /**
   * True if a scan has just found this event in this block, as for each credit under `reconcile --strict`. Check it by other
   * data than the scan reads, such as its receipt. If there is no better data, answer `paid` without another request.
   */
  readonly isScanned?: boolean
}

/**
 * What the nodes say of a claim. It is `unpaid` only if a complete answer lacks the payment, because a customer then loses
 * the credit. It is `doubted` if an answer lacks the payment, but may be incomplete.
 */
export type PaymentCheck = "paid" | "unpaid" | "doubted"

/** Capability: the head and the times of the chain. */
export interface ChainClock {
  /**
   * Where a backtest may end. Without it, that is what the network has read, or whatever the user says. A change of a list
   * with `afterHead` counts after `latest`. It is also asked while `run` reads for long, to show the true lag.
   */
  readonly head?: Effect.Effect<SourceHead, SourceError>
  /** @internal Asks the nodes for the name of their chain, as the plugin's `chainOf` would give it. */
  readonly chainOfNodes?: Effect.Effect<string, SourceError>
  /**
   * Asks every node about a block that may be orphaned, and fails if one does not answer. It returns null if they serve
   * another chain than the one with the CAIP-2 id `chain`.
   *
   * @internal
   */
  readonly askNodes?: (question: {
    readonly block: Anchor
    readonly transaction: string | null
    readonly chain: string | null
    readonly end: Anchor
  }) => Effect.Effect<ReadonlyArray<NodeAnswer> | null, SourceError>
  /**
   * For `reconcile` and repairs: checks a payment by the chain alone, whatever the monitors select. Unless the payment's
   * id covers its receiver and amount, compare those too. It fails if no node can tell.
   * It needs `blockAt`, and `block.number` and `block.hash` in the events.
   *
   * @example
   * ```ts
   * import type { PaymentClaim } from "blockwatcher/plugin"
   *
   * // It must return all transfers of the block, or throw: "unpaid" takes a credit back.
   * declare const transfersIn: (blockHash: string) => Promise<Array<{ id: string; to: string; amount: string }>>
   *
   * const checkPayment = async ({ block, paymentId, event }: PaymentClaim) => {
   *   const transfer = (await transfersIn(block.hash)).find(({ id }) => id === paymentId)
   *   if (transfer === undefined) return "unpaid"
   *   return transfer.to === event["to"] && transfer.amount === event["amount"] ? "paid" : "unpaid"
   * }
   * ```
   */
  readonly checkPayment?: (claim: PaymentClaim) => Effect.Effect<PaymentCheck, SourceError>
  /**
   * Whether the nodes serve a block without this transaction. That disproves no payment, because some nodes hide the chain's
   * own transactions, but it lets an operator reverse the credit by hand.
   *
   * @internal
   */
  readonly lacksTransaction?: (block: Anchor, transaction: string) => Effect.Effect<boolean, SourceError>
  /** Whether the chain is one for development, whose times are made up. Its ledgers need no release on a new database. */
  readonly isLocal?: Effect.Effect<boolean, SourceError>
  /** @internal Whether the chain's coins are known to be free, so that its ledgers need no release on a new database. */
  readonly isTestnet?: Effect.Effect<boolean, SourceError>
  /**
   * For plugins with `blockTimes`: reads one primary. The runtime uses it to search for the first one after a time. A
   * primary without a block has the hash and time of the block before it. With `end`, it must fail unless the primary
   * is on the fork that contains `end`. Times must never decrease.
   */
  readonly blockAt?: (primary: number, end?: Anchor) => Effect.Effect<BlockTime, SourceError>
}

/**
 * Waits until a network can spare requests to one of its nodes, and returns how many: from 1 to `wanted`. `node` is an
 * index in the order of the config.
 */
export type SpareRequests = (node: number, wanted: number) => Effect.Effect<number>

/**
 * Set while a source is built only to `scan` beside its network's own. It must ask this before each request. Send at
 * most as many requests as it returns, and ask again for the rest.
 */
export const SpareRequests = Context.Reference<SpareRequests | null>("blockwatcher/SpareRequests", {
  defaultValue: () => null,
})

/**
 * Calls `use` with the `peer` of another network, as that network is defined now. The peer belongs to a source that is built
 * like that of a backtest, so it works wherever the network runs, and also while it is paused.
 */
export type UsePeer = <A, E>(
  network: string,
  use: (peer: unknown) => Effect.Effect<A, E>,
) => Effect.Effect<A, E | SourceUnavailable>

/** The service that reaches the sources of other networks. Get it while the source is built. */
export const UsePeer = Context.Reference<UsePeer>("blockwatcher/UsePeer", {
  defaultValue: (): UsePeer => () => Effect.fail(new SourceUnavailable({ reason: "it does not exist" })),
})

/** @internal What a source may ask about the ledgers of its network. The answers change with the definitions. */
export interface Ledgers {
  /** Whether an action, a sink or a reader of the feed may credit the network's payments. */
  readonly exist: () => boolean
  /** Whether the feed is the ledger of a monitor. It gets each payment as soon as that is read. */
  readonly includeFeed: () => boolean
  /** Whether the plugin's `ledgerDefault` applies, if the config does not state that key. */
  readonly useDefault: () => boolean
}

/** @internal The ledgers of the network that a source reads for. A source that is built for a backtest or a lookup has none. */
export const Ledgers = Context.Reference<Ledgers>("blockwatcher/Ledgers", {
  defaultValue: () => ({ exist: () => false, includeFeed: () => false, useDefault: () => false }),
})

/** Another network that a selector reads. It must have the same plugin. */
export interface PeerUse {
  readonly network: string
  /** Where the selector names it. */
  readonly path: string
}

/** Capability: sharing the nodes with backtests and other networks. */
export interface NodeSharing {
  /**
   * Shares the source's rate limit with backtests. Set it if the source limits its rate. The source need not be
   * running.
   */
  readonly spareRequests?: SpareRequests
  /** What the sources of other networks get from `UsePeer`. It must mask the secrets in its errors itself. */
  readonly peer?: unknown
}

/** Capability: answers for `explain` and `add`. */
export interface Lookups<Selector> {
  /** For `explain`: finds a transaction or block, and says what it holds. Without it, only blocks are explained. */
  readonly locate?: (subject: Subject, interest: Interest<Selector>) => Effect.Effect<Located, SourceError>
  /**
   * For the query `transaction`: says what a transaction did. The console links a match to that page if its event has
   * the field `transaction.hash`.
   */
  readonly transaction?: (
    hash: string,
    context: TransactionContext<Selector>,
  ) => Effect.Effect<TransactionFacts | Malformed, SourceError>
  /** Finds out what a canonical address is, for the plugin's presets. */
  readonly inspect?: (address: string, options?: InspectOptions) => Effect.Effect<Inspection, SourceError>
  /** Whether the address may have got something that its last inspection lacks. It should cost far less than `inspect`. */
  readonly hasAcquired?: (address: string, refresh: Refresh) => Effect.Effect<boolean, SourceError>
  /**
   * Finds the watched addresses that must be inspected because an important asset has come to them, up to the primary
   * `head`. A watch asks once a minute for all addresses of the network, so it should take about one request. It is not
   * rate-limited, so it must not report again what the inspection has then found.
   */
  readonly findArrivals?: (
    holders: ReadonlyArray<WatchedHolder>,
    head: number,
  ) => Effect.Effect<ReadonlyArray<Arrival>, SourceError>
  /** Estimates the cost and the delay of watching these interests, for `add`. */
  readonly forecast?: (interests: ReadonlyArray<Interest<Selector>>) => Effect.Effect<Forecast, SourceError>
}

/** Capability of a plugin: times of blocks, for the gate `absence` and a list's `since`. */
export interface TimedBlocks {
  /** Whether the plugin's batches have `times` and its sources `blockAt`, which the gate `absence` requires. */
  readonly blockTimes?: boolean
  /**
   * By how many primaries the times of the plugin's blocks can trail the clock. A list's `since` steps back that far,
   * and so does a backtest, backfill or recheck that begins at a time, unless `minedAt` rules those blocks out.
   */
  readonly sinceMargin?: number
}

/** Capability of a plugin: deciding how far back its networks can be rolled back. */
export interface Journaling {
  /** The `journal_depth` of its networks that have none. By default, that is the runtime's setting. */
  readonly journalDepth?: number
  /**
   * The key of the records that stand for events which the plugin's sources will emit late. They count as unfinished,
   * so the checkpoint stays before them.
   */
  readonly deferralKey?: string
  /**
   * @internal Tells whose deferred events a record with the `deferralKey` stands for, and how many. Without this hook,
   * a record counts as one.
   */
  readonly deferredIn?: (record: SourceRecord) => { readonly interest: string; readonly size: number }
}

/** @internal Events of a monitor that are a second record of what another monitor may report. */
export interface Repetition {
  /** These events are repetitions if another monitor reports any of these groups. */
  readonly groups: ReadonlyArray<string>
  /** The events are those in which this top-level field has this value. */
  readonly field: string
  readonly value: string
  /** Whether the monitor is known to match such events, now or soon. Otherwise the fault waits for the first match. */
  readonly isExpected: boolean
  /** Why the chain has two records, and how to change the monitor. */
  readonly reason: string
}

/** @internal What a monitor has in common with others. A group is any name for a set of events, such as `coin to 0x…`. */
export interface Overlap {
  readonly reports: ReadonlyArray<string>
  readonly repeats: ReadonlyArray<Repetition>
}

/** @internal One address of a payment, and the values that a selector accepts for it. */
export interface PaymentFilter {
  /** The field of `payment` that it is, or `account` for a token account. */
  readonly role: "asset" | "from" | "to" | "account"
  /** The path of the event's own field for it, such as `["args", "to"]`. */
  readonly field: ReadonlyArray<string>
  /** The addresses as they are written, or their list. Undefined for any address. */
  readonly addresses: ReadonlyArray<string> | { readonly list: string } | undefined
}

/** @internal Which payments a selector accepts on a network. */
export interface PaymentScope {
  /** At most one for each role. A role is left out if the selector limits it in another way, as by a factory. */
  readonly filters: ReadonlyArray<PaymentFilter>
  /** A name for each of its assets, with null for the coin. "several" if it does not name them one by one. */
  readonly assets: ReadonlyArray<string | null> | "several"
  /** Whether the chain is known, and is not one for development. */
  readonly isPublicChain: boolean
  /** Set if the network always waits for finality, although its plugin has no `networkWait`. */
  readonly readsOnlyFinalized: boolean
  /** Set if the network's wait may be too short for money, so that each ledger must state its own. */
  readonly needsLedgerWait?: boolean
  /** The key of the network's config that lets it skip blocks, if one is set. A new payment monitor is then refused. */
  readonly skippedBy?: string | undefined
}

/** Capability of a plugin: helping people to set up monitors and to read their matches. */
export interface Guidance<Config, Selector> {
  /** What a valid selector will miss on a network with this config, shown as the monitor's `warning`. Must be pure. */
  readonly warnings?: (
    selector: Selector,
    config: Config,
    monitor?: {
      readonly id: string
      readonly predicate: string | null
      readonly message?: string
      /**
       * What may keep a ledger of its matches, such as `sink payments`.
       *
       * @internal
       */
      readonly ledgerKeepers?: string | null
      /**
       * Whether a watch derives the monitor, so that nobody can edit it.
       *
       * @internal
       */
      readonly isDerived?: boolean
      /**
       * Whether the monitor needs no warning of repeated matches: it has that fault, or its actions count payments once.
       *
       * @internal
       */
      readonly isRepetitionHandled?: boolean
    },
  ) => ReadonlyArray<string>
  /**
   * How a monitor can overlap with others of its network; undefined if it cannot. A monitor that repeats the matches of
   * another has the fault `matches_repeated`. Must be pure.
   *
   * @internal
   */
  readonly overlapOf?: (selector: Selector, config: Config, predicate: string | null) => Overlap | undefined
  /**
   * Which payments a selector accepts, or undefined if its events pay nothing. The runtime warns of a change that puts
   * them at risk. Must be pure.
   *
   * @internal
   */
  readonly paymentScopeOf?: (selector: Selector, config: Config) => PaymentScope | undefined
  /** The parts of a selector, as it is written, whose addresses it watches. By default, all of it. Must be pure. */
  readonly watchedIn?: (selector: Readonly<Record<string, unknown>>) => ReadonlyArray<unknown>
  /**
   * The parts of a written selector that say whose monitor it is, such as the holder and not the token. A silence of all
   * these addresses selects it. By default, those of `watchedIn`. Must be pure.
   *
   * @internal
   */
  readonly subjectsIn?: (selector: Readonly<Record<string, unknown>>, monitor: string) => ReadonlyArray<unknown>
  /**
   * Whether a network with this config reads the chain of a name: a chain's id, a prefix such as `eth`, or the host of an
   * explorer. Undefined for a name that it does not know. Must be pure.
   */
  readonly readsChain?: (config: Config, name: string) => "yes" | "no" | "maybe" | undefined
  /**
   * A name that is equal for all configs which read one chain, or null if only `chainOfNodes` can tell it. Without
   * this hook, only configs that are equal apart from `start` count as one chain. The config must have `start`.
   *
   * @internal
   */
  readonly chainOf?: (config: Config) => string | null
  /** @internal What a network with this config waits for before it reads a block. Its runs must call `polled` and `confirm`. */
  readonly networkWait?: (config: Config) => Confirmations
  /**
   * Checks the `abi` that a user gives for a watched address. The path of each problem begins with `abi`. Without this
   * hook, the key is refused. Must be pure.
   */
  readonly abiProblems?: (abi: unknown) => ReadonlyArray<Problem>
  /**
   * The key that a config still lacks to allow (`{}`) or forbid (`false`) that inspections reveal addresses to a third
   * party. `action` completes "whether to". Until the key is set, the network gets no watch. Must be pure.
   *
   * @internal
   */
  readonly missingConsent?: (config: Config) => { readonly key: string; readonly action: string } | undefined
  /** @internal The keys of its config on whose presence presets depend. A watch inspects again when one is added or removed. */
  readonly presetKeys?: ReadonlyArray<string>
  /** @internal The setting that is the default while `Ledgers.useDefault` holds. It costs requests, and `false` turns it off. */
  readonly ledgerDefault?: { readonly key: string; readonly value: string | true }
  /** Words its events for people. Without it, a message lists the fields of the event. */
  readonly wording?: Wording<Config, Selector>
  /** Loads its presets. It runs only when they are asked for. Its sources then need `inspect`. */
  readonly presets?: Effect.Effect<ReadonlyArray<Preset>>
  /**
   * Asks the node at a URL, or at a reference to one, for the config of a new network. If the node is of another kind,
   * fail with `isOtherKind`, so that the next plugin is tried.
   */
  readonly recognise?: (
    url: string,
    purpose?: NetworkPurpose,
    /** True for `init`, which alone may give up checks and history for the purpose, because its file says so. */
    mayTrade?: boolean,
  ) => Effect.Effect<RecognisedNode, PluginRefused, Egress | Secrets>
}
