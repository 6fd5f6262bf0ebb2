import { Context } from "effect"
import type { Leases } from "./leases.ts"
import type { LocalServer } from "./local-server.ts"
import type { Peers } from "./peers.ts"
import type { Transport } from "./transport.ts"

/** What the tasks of a cluster member share. */
export class Parts extends Context.Service<
  Parts,
  { readonly self: LocalServer; readonly peers: Peers; readonly leases: Leases; readonly transport: Transport }
>()("blockwatcher/cluster/Parts") {}
