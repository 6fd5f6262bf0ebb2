import { Context, type Effect, type Scope } from "effect"
import type { Presence } from "../../flow/ownership/held-lease.ts"
import type { StandbyProgress } from "../../storage/cluster/leases.ts"
import type { Work } from "./load.ts"

/** How well a server can run a network. Servers exchange these numbers. */
export const FITNESS = {
  /** A plugin is missing, or a monitor does not compile. */
  broken: 0,
  /** The network's source was FAILED on this server, or the network waits for a FAILED sink. */
  failed: 1,
  /** The network runs, but one of its sinks is FAILED, or one of its monitors is suspended. */
  degraded: 2,
  full: 3,
}

/** What the cluster sees of a network's supervisor. */
export interface LocalNetwork {
  readonly isOwned: () => boolean
  /** Whether the server is stopping or the network is being deleted. */
  readonly isEnding: () => boolean
  /** Why the network cannot run properly on this server, as far as that is known without running it. */
  readonly obstacle: () => string | null
  readonly fitness: () => number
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
  /**
   * The network's stored progress, or null if it never ran. It is read with the leases, which saves each standby a
   * statement per checkpoint.
   */
  readonly progress: () => StandbyProgress | null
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
