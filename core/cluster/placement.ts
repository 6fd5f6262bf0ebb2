import { Context, type Effect, type Scope } from "effect"
import type { Presence } from "../delivery/lease.ts"
import type { Work } from "./load.ts"

/** What the cluster sees of a network's supervisor. */
export interface LocalNetwork {
  readonly isOwned: () => boolean
  /** Whether the server is stopping or the network is being deleted. */
  readonly isEnding: () => boolean
  /** Whether a move would interrupt an operator's request. */
  readonly isBusy: () => boolean
  /** Why it cannot run properly on this server, as far as that is known without running it. */
  readonly obstacle: () => string | null
  /** Whether its source was FAILED when it last ran here. */
  readonly hasFailed: () => boolean
  readonly work: () => Work
  /** Finishes the attempts in flight and passes the lease to that holder. Returns when it is no longer owned. */
  readonly handOver: (holder: string) => Effect.Effect<void>
}

/** Tells a supervisor when to try a claim. Only the lease decides who owns the network. */
export interface Advice {
  /** Who the network should be left to; null if this server should claim it. */
  readonly leaveTo: () => string | null
  /** Waits until the advice or the network's stored progress differs from that at the last `leaveTo`. */
  readonly changed: Effect.Effect<void>
  /** Whether another server can take the network over. */
  readonly hasSuccessor: () => boolean
  /** Reports that this server's ownership has ended. */
  readonly released: () => void
}

export interface PlacementOperations {
  /** Identifies this server in leases. */
  readonly holder: string
  readonly presence: Presence
  readonly register: (network: string, local: LocalNetwork) => Effect.Effect<Advice, never, Scope.Scope>
}

/** The cluster as supervisors see it; null outside a cluster. */
export const Placement = Context.Reference<PlacementOperations | null>("blockwatcher/Placement", {
  defaultValue: () => null,
})
