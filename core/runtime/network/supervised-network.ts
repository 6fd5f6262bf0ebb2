import { Context, type Effect } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { Conflict } from "../../definitions/error.ts"
import type { SinkRegistry } from "../../definitions/sinks/sink-registry.ts"
import type { Holds } from "../../flow/hold/holds.ts"
import type { Messages } from "../../flow/message/messages.ts"
import type { NetworkMetrics } from "../../flow/ownership/metrics.ts"
import type { InterestVersions } from "../../flow/pipeline/interest-versions.ts"
import type { StorageError } from "../../storage/error.ts"
import type { Retention } from "./pruning.ts"
import type { Mailbox } from "./mailbox.ts"
import type { NetworkCondition } from "./network-condition.ts"
import type { NetworkWaits } from "./waits.ts"

export interface SupervisorOptions {
  readonly network: string
  /** Identifies this process in the network's lease. */
  readonly holder: string
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
  readonly holds: Holds["Service"]
  readonly messages: Messages
  readonly drainTimeoutMs: number
  readonly journalDepth: () => number
  /** What pruning must keep. */
  readonly retention: Effect.Effect<Retention, StorageError>
  /** Reloads where the network's monitors took effect. Runs after a claim, a rollback and the hold of a move. */
  readonly reloadMonitors: Effect.Effect<void, StorageError>
  /** Applies the changes of other processes. It may wait for the network's mailbox to be read. */
  readonly sync: Effect.Effect<void, Conflict | StorageError>
  /** Pauses a sink whose receiver reports that it is permanently gone. */
  readonly onGone: (sink: string, reason: string) => Effect.Effect<void>
}

/** What the parts of a supervisor share, whether or not this process owns the network. */
export class SupervisedNetwork extends Context.Service<
  SupervisedNetwork,
  SupervisorOptions & {
    readonly condition: NetworkCondition
    readonly mailbox: Mailbox
    readonly metrics: NetworkMetrics
    readonly interests: InterestVersions
    readonly waits: NetworkWaits
    /** Makes the enabled monitors a new version of the interests, if they changed. */
    readonly publishInterests: () => void
  }
>()("blockwatcher/SupervisedNetwork") {}
