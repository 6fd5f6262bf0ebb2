import type { JsonObject } from "../../model/fields.ts"

export const NETWORK_PURPOSES = ["alerts", "deposits"] as const

/**
 * What a network is for. Alerts must come at once, and may be retracted. Deposits can wait, and must be final and
 * complete.
 */
export type NetworkPurpose = (typeof NETWORK_PURPOSES)[number]

/** What a source plugin has found out about a node, and the network that suits it. */
export interface RecognisedNode {
  /** A network id that suits the chain. */
  readonly id: string
  /** What the node serves, as the end of a sentence that begins "The node serves". */
  readonly summary: string
  /** Sentences about what this node rules out, such as "It has no old logs, so …", and about its chain's quirks. */
  readonly limits?: ReadonlyArray<string>
  /** The network's config. It holds the node's URL, or the reference to it if that was given. */
  readonly config: JsonObject
  /** Why a value was chosen, by the key of the config. */
  readonly comments: Readonly<Record<string, string>>
}
