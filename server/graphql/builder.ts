import SchemaBuilder from "@pothos/core"
import type { FeedListener } from "../../core/history/feed/for-server.ts"
import type { Json } from "../../core/model/for-server.ts"
import type { Session } from "../access/access.ts"
import type { Capacity, QueuedContext, Recipient } from "./capacity.ts"
import { requireOneGraphql } from "./one-copy.ts"
import type { PacedItems } from "./paced.ts"
import type { PluginInputs } from "./plugin-inputs/plugin-inputs.ts"
import type { PageReads } from "./run.ts"
import type { WithServices } from "./services.ts"
import type { SharedEvent, SharedResults } from "./shared-results.ts"

/** What a transport passes with each operation. */
export interface Authenticated extends Pick<Session, "caller" | "confirm" | "countSubscription"> {
  readonly recipient: Recipient
}

/** The context of every resolver: the engine's services, the caller, and the views that this operation has read so far. */
export interface GraphqlContext extends Omit<WithServices, "caller">, Authenticated, QueuedContext {
  /** That of the caller's scope. */
  readonly capacity: Capacity
  /** The typed inputs of the plugins, as the schema of this operation has them. */
  readonly pluginInputs: PluginInputs
  readonly pages: PageReads
  readonly subscription: {
    readonly shared: SharedResults
    /**
     * The listener of the transport, which sets it before the subscription starts. `resumeAfter` is the position of a
     * client that reconnects, and overrides `after`.
     */
    transport?: FeedListener & { readonly resumeAfter?: string }
    /** A subscription to the feed puts its items here, for `withSerialised`. */
    items?: PacedItems<SharedEvent>
  }
}

requireOneGraphql()

/** The schema under construction. Output fields and arguments are non-null unless they say otherwise. */
export const builder = new SchemaBuilder<{
  Context: GraphqlContext
  DefaultFieldNullability: false
  DefaultInputFieldRequiredness: true
  Scalars: {
    ID: { Input: string; Output: string }
    BigInt: { Input: bigint; Output: bigint | number | string }
    JSON: { Input: Json; Output: unknown }
    DateTime: { Input: Date; Output: number }
  }
}>({ defaultFieldNullability: false, defaultInputFieldRequiredness: true })
