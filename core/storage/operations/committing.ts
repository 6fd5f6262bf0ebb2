import type { NewMatch } from "../../rules/gates/emission.ts"
import type { Cursor } from "../../model/cursor.ts"
import type { Anchor, RecordId, SourceRecord } from "../../plugin/contract/source.ts"
import type { EventTerms } from "../events.ts"
import type { Owner } from "../network-row.ts"
import { all, type Database, type Read, type Write } from "../queries.ts"
import { amongJson, sql } from "../sql.ts"
import type { StateChanges } from "../../rules/gates/alert-state.ts"
import type { BackfillStep } from "./backfill-step.ts"
import type { DeliveryRow } from "./deliveries.ts"
import type { Hold, HoldTerms } from "./held-matches.ts"
import type { JudgedEvent } from "./judged-events.ts"
import type { Tallies } from "./monitor-activity.ts"
import type { LedgerTerms } from "./set-aside/screen.ts"
import type { Release } from "./silenced.ts"

export interface CommitInput extends Partial<EventTerms>, HoldTerms {
  /** The end of the batch. */
  readonly upTo: Cursor
  /** The newest confirmed primary that the source knows of, if it tells. */
  readonly confirmedHead?: number | null
  /** The new checkpoint, if nothing before it is undelivered. At most `upTo`. */
  readonly checkpoint: Cursor | null
  readonly anchors: ReadonlyArray<Anchor>
  /** The matches of the batch, in cursor order. */
  readonly matches: ReadonlyArray<NewMatch>
  readonly states?: StateChanges | undefined
  /** The newest entry of the lists that the matches were made with. Not set if no monitor uses a list. */
  readonly listRevision?: number | undefined
  /** How many rows each sink's idle worker can take now. That many are committed as `offered`. */
  readonly offer: ReadonlyMap<string, number>
  /** Sinks with a durable buffer. The checkpoint does not wait for their deliveries. */
  readonly durable: ReadonlySet<string>
  /** Monitors whose current revision takes effect in this batch, with their `effectiveFrom`. */
  readonly effective: ReadonlyArray<{ readonly monitor: string; readonly matchRevision: string; readonly from: Cursor }>
  /** Source records to store. An existing record with the same key and value moves to the new cursor. */
  readonly records?: ReadonlyArray<SourceRecord>
  /** Source records to remove, unless they are also in `records`. */
  readonly forget?: ReadonlyArray<RecordId>
  readonly activity?: Tallies
  /** @internal As in `WaitTerms`. Only programs may omit it: the storage of an `OwnedNetwork` requires it. */
  readonly mustWait?: ((recipient: string) => boolean) | undefined
  /** @internal Without it, no payment is set aside. */
  readonly ledgers?: LedgerTerms | undefined
  /** Is called just before the rows are inserted, which takes longest. The transaction may still fail. */
  readonly onInsert?: (() => void) | undefined
}

export interface LateCommitInput extends Partial<EventTerms>, HoldTerms, Pick<CommitInput, "mustWait" | "ledgers"> {
  /** The anchors of the late matches. They are stored only for heights that have none. */
  readonly anchors: ReadonlyArray<Anchor>
  /** The `hash` of a match is null if its stream has none, and it then needs no anchor. */
  readonly matches: ReadonlyArray<NewMatch & { readonly hash: string | null }>
  /** Matches and rows of alerts, which need no hash. Only these matches may be unsilenced. */
  readonly alerts?: Pick<CommitInput, "matches" | "states">
  /** Source records to store if their hash equals the stored anchor. */
  readonly records?: ReadonlyArray<SourceRecord & { readonly hash: string }>
  /** A step of a backfill. Its matches do not pass the gates, and it has anchors of its own. */
  readonly backfill?: BackfillStep
  /** @internal Makes the checkpoint wait for the deliveries, except for those to these sinks. */
  readonly durable?: ReadonlySet<string> | undefined
  /** @internal An event whose dead letters give way to its verdict. */
  readonly judged?: JudgedEvent | undefined
  /** @internal What the end of a silence stores. */
  readonly release?: Release
  readonly activity?: Tallies
}

export interface CommitResult {
  /** The new undelivered rows, in `seq` order. */
  readonly rows: ReadonlyArray<DeliveryRow>
  /** The new deliveries with the outcome `silenced`. */
  readonly silenced: ReadonlyArray<Pick<DeliveryRow, "sink" | "monitor" | "matchId" | "life">>
  /**
   * @internal What holds back those of the silenced deliveries that matter when their silence ends, if there are any.
   */
  readonly holds?: ReadonlyArray<Hold>
  /** The feed position after the commit. `published` is the number of new feed items. */
  readonly feedPosition: number
  readonly published: number
  /** Set if the batch or the step of a backfill was not stored, because it is outdated or of another fork. */
  readonly isRefused?: true
  /** The new matches that partial `activity` left out, if there are any. */
  readonly uncounted?: ReadonlyArray<NewMatch>
}

export interface CommitOperations {
  /**
   * Commits a batch in one transaction.
   *
   * Lives: a match that is already canonical is skipped. A retracted match starts its next life. A match without a row
   * in a journal gap starts life 1 + the number of invalidations.
   *
   * Gates: hits are stored and evaluated here, and a hit that is already stored is ignored. Hits of an outdated monitor
   * revision are only counted with each other and are not stored. The members of an emission get consecutive deliveries
   * per sink, with the emission's id as their `digest`. The checkpoint does not wait for them.
   *
   * Outbox: with `actions`, deliveries to the outbox sink are stored as delivered, each with an event for the actions
   * that subscribe to the monitor.
   */
  readonly commitBatch: (owner: Owner, input: CommitInput) => Write<CommitResult>
  /** Commits the late matches whose hash equals the stored anchor. They do not move `committed`. */
  readonly commitLate: (owner: Owner, input: LateCommitInput) => Write<CommitResult>
  /** The payloads of the canonical matches and gate hits in a range of primaries. May contain duplicates. */
  readonly payloads: (
    network: string,
    from: number,
    to: number,
    onlyMonitors?: ReadonlyArray<string>,
  ) => Read<ReadonlyArray<string>>
}

const IN_RANGE = sql`network = $1 AND primary_pos BETWEEN $2 AND $3 AND (monitor ${amongJson("$4")} OR $4 IS NULL)`

export const payloadSql = {
  payloads: sql`SELECT payload FROM matches WHERE ${IN_RANGE} AND ended = 0
    UNION ALL SELECT payload FROM gate_hits WHERE ${IN_RANGE}`,
}

export const payloadOperations = ({ read }: Database): Omit<CommitOperations, "commitBatch" | "commitLate"> => ({
  payloads: (network, from, to, monitors) =>
    read("payloads", function* () {
      const only = monitors === undefined ? null : JSON.stringify(monitors)
      return (yield* all<[string]>(payloadSql.payloads, network, from, to, only)).flat()
    }),
})
