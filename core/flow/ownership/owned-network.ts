import { Context, type Effect } from "effect"
import type { Messages } from "../message/messages.ts"
import type { SinkHandle } from "../sinks/sink-handle.ts"
import type { NotOwner, StorageError } from "../../storage/error.ts"
import type { ParseAddress } from "../../storage/operations/alerts.ts"
import type { Owner } from "../../storage/storage.ts"
import type { HeldLease } from "./held-lease.ts"
import type { NetworkMetrics } from "./metrics.ts"
import type { NetworkStatus } from "./status.ts"
import type { RetryingStorage } from "./until-stored.ts"

/** An error that ends this process's ownership of a network, until it claims the network again. */
export type NetworkFault = StorageError | NotOwner

/** The network that the current fiber works for. It is provided from the claim until this process stops owning it. */
export class OwnedNetwork extends Context.Service<
  OwnedNetwork,
  {
    readonly network: string
    readonly owner: Owner
    readonly lease: HeldLease
    /**
     * The storage whose calls wait while the database is away. A call that must not wait uses the `Storage` service.
     */
    readonly storage: RetryingStorage
    readonly status: NetworkStatus
    readonly metrics: NetworkMetrics
    readonly sinkHandle: (sink: string) => SinkHandle
    readonly messages: Messages
    /** Parses an address, to find the state of an alert. Without it, addresses are taken as hex. */
    readonly parseAddress?: ParseAddress
    /** Pauses a sink whose receiver reports that it is permanently gone. */
    readonly onGone: (sink: string, reason: string) => Effect.Effect<void>
    /** Notifies subscribers that the feed is stored up to this position. */
    readonly onPublished: (feedPosition: number) => Effect.Effect<void>
  }
>()("blockwatcher/OwnedNetwork") {}
