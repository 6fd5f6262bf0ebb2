import type { MikroORM } from "@mikro-orm/core"
import { Context, type Effect, type Scope } from "effect"
import type { AcknowledgementOperations } from "./operations/acknowledgements.ts"
import type { AlertOperations } from "./operations/alerts.ts"
import type { StorageError } from "./error.ts"
import type { Failover, Identity } from "./generation.ts"
import type { AnswerOperations } from "./operations/answers.ts"
import type { AuditOperations } from "./operations/audit.ts"
import type { FaultAlertOperations } from "./operations/fault-alerts.ts"
import type { HeldMatchOperations } from "./operations/held-matches.ts"
import type { HoldOperations } from "./operations/holds.ts"
import type { CopyOperations } from "./operations/copies.ts"
import type { IncidentOperations } from "./operations/incidents.ts"
import type { ClusterStorage } from "./operations/cluster.ts"
import type { DeadLetterOperations } from "./operations/dead-letters.ts"
import type { DeliveryOperations } from "./operations/deliveries.ts"
import type { FeedOperations } from "./operations/feed.ts"
import type { FormerRevisionOperations } from "./operations/former-revisions.ts"
import type { LetterGroupOperations } from "./operations/letter-groups.ts"
import type { ListOperations } from "./operations/lists.ts"
import type { LookupOperations } from "./operations/lookups.ts"
import type { MatchCountOperations } from "./operations/match-counts.ts"
import type { MatchSearchOperations } from "./operations/match-search.ts"
import type { CommitOperations } from "./operations/committing.ts"
import type { MonitorActivityOperations } from "./operations/monitor-activity.ts"
import type { MonitorValuesOperations } from "./operations/monitor-values.ts"
import type { NetworkOperations } from "./operations/networks.ts"
import type { OpenAlertOperations } from "./operations/open-alerts.ts"
import type { OutboxOperations } from "./operations/outbox.ts"
import type { PruneOperations } from "./operations/pruning.ts"
import type { ReceiptOperations } from "./operations/receipts.ts"
import type { RereadOperations } from "./operations/rereads.ts"
import type { ResourceOperations } from "./operations/resources.ts"
import type { LastMatchOperations } from "./operations/last-matches.ts"
import type { JournalGapOperations } from "./operations/journal-gaps.ts"
import type { RewindPreviewOperations } from "./operations/rewind-preview.ts"
import type { RollbackOperations } from "./operations/rollback.ts"
import type { SinkActivityOperations } from "./operations/sink-activity.ts"
import type { UnconfirmedOperations } from "./operations/unconfirmed.ts"
import type { StreamOperations } from "./operations/streams.ts"
import type { SetAsideOperations } from "./operations/set-aside/operations.ts"
import type { OrmOptions } from "./orm.ts"

export type { NewMatch } from "../rules/gates/emission.ts"
export type { History, Lease, NetworkProgress, Owner, RolledBack } from "./network-row.ts"
export type * from "./operations/alerts.ts"
export type * from "./operations/backfill-recipients.ts"
export type * from "./operations/backfill-step.ts"
export type * from "./operations/deliveries.ts"
export type { LetterGroup } from "./operations/letter-groups.ts"
export type * from "./operations/lookups.ts"
export type * from "./operations/match-search.ts"
export type * from "./operations/committing.ts"
export type * from "./operations/networks.ts"
export type * from "./operations/open-alerts.ts"
export type * from "./operations/outbox.ts"
export type * from "./operations/pruning.ts"
export type * from "./operations/receipts.ts"
export type * from "./operations/rereads.ts"
export type * from "./operations/rollback.ts"
export type { SinkNote } from "./operations/sink-activity.ts"
export type { Unconfirmed } from "./operations/lookups.ts"
export type { OldestUnconfirmed } from "./operations/unconfirmed.ts"

/**
 * All operations of the storage.
 * @internal Tag each new member too, because an editor does not show this tag on members.
 */
export interface StorageOperations
  extends
    NetworkOperations,
    CommitOperations,
    AlertOperations,
    Identity,
    AnswerOperations,
    AuditOperations,
    FaultAlertOperations,
    HeldMatchOperations,
    HoldOperations,
    CopyOperations,
    IncidentOperations,
    RereadOperations,
    DeliveryOperations,
    UnconfirmedOperations,
    SetAsideOperations,
    ReceiptOperations,
    JournalGapOperations,
    LastMatchOperations,
    RewindPreviewOperations,
    RollbackOperations,
    PruneOperations,
    SinkActivityOperations,
    MonitorActivityOperations,
    MonitorValuesOperations,
    MatchCountOperations,
    DeadLetterOperations,
    LetterGroupOperations,
    OutboxOperations,
    FeedOperations,
    StreamOperations,
    FormerRevisionOperations,
    AcknowledgementOperations,
    LookupOperations,
    MatchSearchOperations,
    OpenAlertOperations,
    ListOperations,
    ResourceOperations {
  readonly database: "sqlite" | "postgres"
  /** What a cluster needs from the database. Only PostgreSQL has it. */
  readonly cluster?: ClusterStorage
  /** @internal Notices a loss of commits. Only PostgreSQL has it. */
  readonly failover?: Failover
  /**
   * Opens a MikroORM for a program's entities on this database, until the scope closes. On SQLite it shares the single
   * connection, so code inside its transactions must not wait for anything else that uses the database.
   */
  readonly orm: (options: OrmOptions) => Effect.Effect<MikroORM, StorageError, Scope.Scope>
}

/**
 * All durable state. A write is on disk when its call succeeds. Frequent writes are committed in groups, but a faulty
 * write does not fail the others in its group.
 *
 * A program needs it only as a type, as in `Layer<Storage>`. Its members are internal: read and write through the services.
 */
export class Storage extends Context.Service<Storage, StorageOperations>()("blockwatcher/Storage") {}
