import { Context, Effect, type Scope } from "effect"
import { Conflict, type NotFound } from "../../definitions/error.ts"
import type { StorageError } from "../../storage/error.ts"
import { Unreachable } from "./error.ts"

/** A member of the cluster. */
export interface Server {
  /** The `host:port` at which other servers reach it. It identifies the server. */
  readonly address: string
  /** The ids of the networks that it owns. */
  readonly networks: ReadonlyArray<string>
  /** The sum of its networks' loads. An idle network counts 1. */
  readonly load: number
  /** When it joined, in ms. */
  readonly since: number
  readonly draining: boolean
  /** Whether it answers this server. */
  readonly reachable: boolean
}

/** The server that a request goes to: the one with an address, or the one that owns a network. */
export type ClusterRecipient = { readonly server: string } | { readonly ownerOf: string }

export interface ClusterOperations {
  /** This server's address; null outside a cluster. */
  readonly address: string | null
  /** The members, ordered by address. Empty outside a cluster. */
  readonly servers: Effect.Effect<ReadonlyArray<Server>, StorageError>
  /** Moves a network, and waits until that server owns it. */
  readonly moveNetwork: (network: string, to: string) => Effect.Effect<void, NotFound | Conflict | StorageError>
  /** Moves all networks off a server and waits for that. It gets none until it restarts or `draining` is set to false. */
  readonly drainServer: (
    address: string,
    draining: boolean,
  ) => Effect.Effect<Server, NotFound | Conflict | StorageError>
  /**
   * Sends JSON to the target's handler of `topic`, once, and returns its JSON answer. The target may be this server.
   * Waits for as long as the connection is alive. An interruption also interrupts the handler.
   *
   * @internal
   */
  readonly request: (target: ClusterRecipient, topic: string, body: unknown) => Effect.Effect<unknown, Unreachable>
  /** @internal Answers the requests of a topic until the scope closes. */
  readonly handle: (
    topic: string,
    handler: (body: unknown) => Effect.Effect<unknown>,
  ) => Effect.Effect<void, never, Scope.Scope>
}

export const describeTarget = (target: ClusterRecipient): string =>
  "server" in target ? `server ${target.server}` : `the owner of network "${target.ownerOf}"`

const NO_CLUSTER = "this server is not in a cluster; set BLOCKWATCHER_CLUSTER_ADDRESS on every server"

export const standalone: ClusterOperations = {
  address: null,
  servers: Effect.succeed([]),
  moveNetwork: () => Effect.fail(new Conflict({ reason: NO_CLUSTER })),
  drainServer: () => Effect.fail(new Conflict({ reason: NO_CLUSTER })),
  request: (target) =>
    Effect.fail(new Unreachable({ target: describeTarget(target), sent: false, reason: NO_CLUSTER })),
  handle: () => Effect.void,
}

/** The servers that share this database and spread its networks among them. */
export const Cluster = Context.Reference<ClusterOperations>("blockwatcher/Cluster", { defaultValue: () => standalone })
