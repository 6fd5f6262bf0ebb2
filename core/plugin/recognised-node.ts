import type { JsonObject } from "../model/fields.ts"

/** What a source plugin has found out about a node, and the network that suits it. */
export interface RecognisedNode {
  /** Suits the chain as a network's id. */
  readonly id: string
  /** Follows "The node serves". */
  readonly summary: string
  /** It holds the node's URL, or the reference to it if that was given. */
  readonly config: JsonObject
  /** Why a value was chosen, by the key of the config. */
  readonly comments: Readonly<Record<string, string>>
}
