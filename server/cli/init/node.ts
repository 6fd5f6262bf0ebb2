import type { Variables } from "./variables.ts"

/** What `init` needs to know of a node, whatever its kind of chain. */
export interface RecognisedNode {
  /** Suits the chain as a network's id. */
  readonly id: string
  /** Follows "The node serves". */
  readonly summary: string
  readonly module: string
  readonly config: (network: string, variables: Variables) => Readonly<Record<string, unknown>>
  /** By the key of the config. */
  readonly comments: Readonly<Record<string, string>>
}
