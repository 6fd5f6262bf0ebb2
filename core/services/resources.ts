import { Context, Effect, Layer, type Stream } from "effect"
import type { AlarmQueries } from "../alarms/queries.ts"
import type { BacktestItem, BacktestOptions } from "../history/backtest/items.ts"
import type { BacktestRange } from "../history/backtest/range.ts"
import type { BacktestError } from "../history/backtest/run.ts"
import type { Conflict, NotFound, Refused } from "../definitions/error.ts"
import type { Leftover } from "../definitions/seeds/leftovers.ts"
import type {
  MatchView,
  MonitorView,
  NetworkView,
  RouteView,
  SilenceView,
  SinkView,
  WatchView,
} from "../definitions/views.ts"
import type { Cursor } from "../model/cursor.ts"
import type { Hold, Released, ReleaseOptions } from "../model/hold/hold.ts"
import type { Message } from "../model/message.ts"
import type { Match } from "../model/sink-event.ts"
import type { Egress } from "../plugin/egress.ts"
import type { SourceError } from "../plugin/contract/error.ts"
import type { PluginReport, Plugins } from "../plugin/registry.ts"
import type { Secrets } from "../plugin/secrets.ts"
import type { NotOwner, StorageError } from "../storage/error.ts"
import type { Storage } from "../storage/storage.ts"
import type { BackfillCommands } from "./resources/backfills.ts"
import type { WatchChanges } from "./resources/changes.ts"
import type { DeleteCommands } from "./resources/delete-commands.ts"
import type { Descriptions } from "./resources/descriptions.ts"
import type { Engine } from "../runtime/engine/engine.ts"
import type { JournalGap } from "../storage/operations/journal-gaps.ts"
import type { StrandedIncidents } from "./health/stranded-incidents.ts"
import type { BlockFates } from "./trials/evidence.ts"
import type { Explain } from "./trials/explain.ts"
import type { Transactions } from "./trials/transactions.ts"
import type { ListCommands } from "./resources/lists.ts"
import type { MonitorQueries } from "./resources/monitor-queries.ts"
import type { MonitorValues } from "./resources/monitor-values.ts"
import type { CallerInput } from "./resources/plugin-arguments.ts"
import type { PutCommands } from "./resources/put-commands.ts"
import type { RecheckCommands } from "./resources/rechecks.ts"
import type { RewindPreview } from "./resources/rewind-warnings.ts"
import type { RewindOptions } from "./resources/rewind.ts"
import type { SeedFolderCommands } from "./resources/seed-folders.ts"
import type { RecogniseNode } from "./resources/recognise-node.ts"
import type { SinkTrials } from "./trials/try-sink.ts"

export type * from "../definitions/views.ts"
export type { PutOptions } from "./resources/put-commands.ts"

type Change<A> = Effect.Effect<A, Conflict | NotFound | NotOwner | StorageError>

/** The options of `Resources.resumeNetwork`. */
export interface ResumeOptions {
  /** Ends the network's fault `journal_gap` without a rewind. Set it only once the receivers are corrected by hand. */
  readonly endJournalGap?: boolean
}

/**
 * Reads and changes the networks, monitors, sinks and other resources of a running runtime. Inputs are JSON in
 * camelCase. They are checked when the call runs, and all their problems are reported at once. A call returns once its
 * change is stored and queued, so watch the resource's `state` to see it take effect.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { Resources } from "blockwatcher"
 *
 * const program = Effect.gen(function* () {
 *   const resources = yield* Resources
 *   for (const { id, state, error } of yield* resources.networks) yield* Effect.log(id, state, error)
 * })
 * ```
 */
export class Resources extends Context.Service<
  Resources,
  PutCommands &
    DeleteCommands &
    ListCommands &
    MonitorQueries &
    AlarmQueries &
    Descriptions & {
      readonly watchChanges: WatchChanges
      readonly networks: Effect.Effect<ReadonlyArray<NetworkView>, StorageError>
      readonly monitors: Effect.Effect<ReadonlyArray<MonitorView>, StorageError>
      readonly sinks: Effect.Effect<ReadonlyArray<SinkView>, StorageError>
      readonly routes: Effect.Effect<ReadonlyArray<RouteView>, StorageError>
      /** The silences that have not expired. */
      readonly silences: Effect.Effect<ReadonlyArray<SilenceView>, StorageError>
      readonly watches: Effect.Effect<ReadonlyArray<WatchView>, StorageError>
      readonly plugins: Effect.Effect<ReadonlyArray<PluginReport>>
      /**
       * Pauses a sink on all networks, also across restarts and puts. Its matches become dead letters, or wait in a
       * durable buffer.
       */
      readonly pauseSink: (id: string) => Effect.Effect<SinkView, Conflict | NotFound | StorageError>
      /** Resumes a sink, whatever paused it, or restarts a FAILED one. */
      readonly resumeSink: (id: string) => Effect.Effect<SinkView, Conflict | NotFound | StorageError>
      readonly applySeeds: SeedFolderCommands["applySeeds"]
      readonly exportSeeds: SeedFolderCommands["exportSeeds"]
      readonly exportSeed: SeedFolderCommands["exportSeed"]
      readonly seedFileOf: SeedFolderCommands["seedFileOf"]
      /** What the program's `resources` or this process's seed files defined once, and define no longer. */
      readonly leftovers: Effect.Effect<ReadonlyArray<Leftover>>
      /** The incidents that no sink can end any more. `resumeSink`, or `deleteSink` for a deleted sink, forgets them. */
      readonly strandedIncidents: Effect.Effect<ReadonlyArray<StrandedIncidents>, StorageError>
      /** The reorgs that went deeper than the journal. A rewind, or `resumeNetwork` with `endJournalGap`, ends them. */
      readonly journalGaps: Effect.Effect<ReadonlyArray<JournalGap>, StorageError>
      readonly checkSink: SinkTrials["checkSink"]
      readonly testSink: SinkTrials["testSink"]
      readonly backfills: BackfillCommands["backfills"]
      /**
       * Starts a durable job that reads past blocks for one monitor, and sends its sinks the matches that they provably
       * lack. It returns once the job is stored, and `backfills` shows its progress.
       *
       * The job goes no further than the last block that the network has read, waits while the network is paused, and lets new
       * matches go first. It fails if you disable the monitor, change what it matches, or delete one of the sinks.
       *
       * It scans with the current members of lists. For a monitor without a gate, a removed value still matches in the blocks
       * that it kept at its removal, back to where the monitor began using the list. In older blocks, a value that was removed
       * without `afterHead` counts as never listed, except that a payment monitor still excludes a former own wallet.
       *
       * A monitor with a gate or a `state` selector is scanned only before its `effectiveFrom`. The gate starts with no memory,
       * and alerts that still fire at the end resolve with the reason `backfill_ended`. For later blocks, only stored matches
       * are sent. With both a `state` selector and an `absence` gate, the job waits for the live monitor's first sample.
       *
       * @example
       * ```ts
       * import { Effect } from "effect"
       * import { Resources } from "blockwatcher"
       *
       * const program = Effect.gen(function* () {
       *   const resources = yield* Resources
       *   yield* resources.backfillMonitor("transfers", { last: "7d" })
       * })
       * ```
       */
      readonly backfillMonitor: BackfillCommands["backfillMonitor"]
      readonly cancelBackfill: BackfillCommands["cancelBackfill"]
      readonly dismissSkippedBlocks: BackfillCommands["dismissSkippedBlocks"]
      /**
       * Pauses a network, also across restarts. It stops reading and delivering, and keeps its backlog. Retractions, replayed
       * dead letters, repeats to Alertmanager and the resolutions of an edited monitor's alerts are still sent, unless you
       * pause the sink too. Actions keep running what is already queued for them.
       */
      readonly pauseNetwork: (id: string) => Change<NetworkView>
      /** Resumes a paused network, or restarts a FAILED one. A network that is on hold waits for `releaseHold`. */
      readonly resumeNetwork: (id: string, options?: ResumeOptions) => Change<NetworkView>
      /** What waits because the database is in doubt, as after a restore, with the steps that end it. Null if nothing does. */
      readonly hold: Effect.Effect<Hold | null, StorageError>
      /**
       * Ends the hold. This is your statement that the books are right, because the runtime can neither read balances nor
       * list a provider's payouts, so it is kept in the audit log. Never call it at every start.
       *
       * It fails with `Conflict`, and says what to do, if the database may be an old copy and `nothingLost` is not set. After
       * a restore or failover, it also fails until the networks have rescanned, and the earlier deliveries are decided.
       */
      readonly releaseHold: (options?: ReleaseOptions) => Effect.Effect<Released, Conflict | StorageError>
      /**
       * Rolls back everything after a cursor, like a reorg: retracts the stored matches, then reads
       * again from there (or stays paused). The cursor must not be after the checkpoint. It may be before the start only
       * with `moveStart`, or if the node has lost its chain. The result's `warning` and the log have the warnings of
       * `previewRewind`, such as that a payout may be repeated.
       */
      readonly rewindNetwork: (id: string, to: Cursor, options?: RewindOptions) => Change<NetworkView>
      /** What `rewindNetwork` would retract for good, or send for the first time; nothing is stored or sent. */
      readonly previewRewind: (id: string, to: Cursor, options?: RewindOptions) => Change<RewindPreview>
      /** The thinned history of the numbers in a monitor's samples. */
      readonly monitorValues: MonitorValues
      /** The extensions whose arguments whoever gives this input would choose. */
      readonly pluginsFedBy: (input: CallerInput) => Effect.Effect<ReadonlyArray<string>, Conflict | StorageError>
      readonly rechecks: RecheckCommands["rechecks"]
      readonly recheckNetwork: RecheckCommands["recheckNetwork"]
      readonly cancelRecheck: RecheckCommands["cancelRecheck"]
      /**
       * Runs a monitor over past blocks, with its gate; nothing is stored or sent. `monitor` is a definition, the id of a
       * stored one, or an array of these, which then share one read of their network.
       *
       * @example
       * ```ts
       * import { Effect, Stream } from "effect"
       * import { Resources } from "blockwatcher"
       *
       * const program = Effect.gen(function* () {
       *   const resources = yield* Resources
       *   const items = resources.backtest("transfers", { from: 21_000_000, to: 21_000_100 })
       *   const matches = Stream.filter(items, (item) => item._tag === "BacktestMatch")
       *   yield* Stream.runForEach(matches, ({ match }) => Effect.log(match.event))
       * })
       * ```
       */
      readonly backtest: (
        monitor: unknown,
        range: BacktestRange,
        options?: BacktestOptions,
      ) => Stream.Stream<BacktestItem, BacktestError | NotFound>
      /** Asks a network's nodes whether each of these blocks is still on the chain, and what the chain says of its credit. */
      readonly blockFates: BlockFates
      /** Why a stored monitor did or did not fire for one transaction or block; nothing is stored or sent. */
      readonly explain: Explain
      /** `explain` for a page of a network's monitors. */
      readonly explainTransaction: Transactions["explainTransaction"]
      /** What a transaction did, as the network's nodes tell it. */
      readonly transaction: Transactions["transaction"]
      /** What a monitor would match in one primary (block), before its gate; nothing is stored or sent. */
      readonly testMonitor: (
        input: unknown,
        /** The primary to read; by default the newest confirmed one. */
        primary?: number,
      ) => Effect.Effect<ReadonlyArray<MatchView>, Refused | NotFound | StorageError | SourceFailure>
      readonly recogniseNode: RecogniseNode
      /** A match as people read it, by the revision of its monitor that made it. That of a test or backtest uses the tested one. */
      readonly message: (
        match: Match,
        options?: { readonly retracted?: boolean; readonly life?: number | undefined },
      ) => Effect.Effect<Message>
    }
>()("blockwatcher/Resources") {
  static readonly layer: Layer.Layer<Resources, never, Engine | Storage | Plugins | Egress | Secrets> = Layer.unwrap(
    Effect.promise(async () => (await import("./resources/layer.ts")).layerResources),
  )
}

/** A source failed during an on-demand read. */
export type SourceFailure = SourceError
