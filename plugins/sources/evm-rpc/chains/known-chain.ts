/** A main chain with its test chains, which share a quirk. */
type Family =
  /** Its token USDC logs payments of the coin once more. */
  | "arc"
  /** Coin arrives from the P-Chain and the X-Chain without a transaction. */
  | "avalanche"
  /** A block's `withdrawalsRoot` is known to be the root of the withdrawals that it lists. */
  | "ethereum"
  /** Withdrawals are paid in the token GNO, so they are no payments of coin. */
  | "gnosis"
  /** A block counts staking transactions in its root and gas, but does not list them. */
  | "harmony"
  /** Most nodes leave out transfers from HyperCore. */
  | "hyperevm"
  /** Many nodes run Besu, whose traces can mark a payment as reverted. */
  | "linea"
  /** The coin has a token contract, and is bridged in state syncs. */
  | "polygon"
  /** Traces show the calls of system contracts. Other chains of the ZK Stack are recognised by those calls. */
  | "zksync"

/** What is known of a chain without asking a node. Addresses are in lower case. */
export interface KnownChain {
  readonly id: number
  /** Its short name of EIP-3770, which Safe puts before addresses, and the names that people write. */
  readonly names?: ReadonlyArray<string>
  /** The symbol of its coin, which must have 18 decimals. */
  readonly coin?: string
  readonly explorer?: string
  /** Set for the default id of a development node. Public services know nothing of such a chain, and should learn nothing. */
  readonly isLocal?: true
  /** Set for a public chain whose coins are free. */
  readonly isTestnet?: true
  readonly family?: Family
  /** A generous estimate of how long a block waits to be finalized on an ordinary day. */
  readonly usualFinalityMs?: number
  /**
   * How long a public chain goes without a block. It is `never` if the chain makes blocks without transactions, or never
   * lacks any. With either value, a node with an old head counts as behind, and a new network waits for it. So leave this
   * out for a chain that may rest for hours.
   */
  readonly idles?: "never" | "briefly"
  /** How it logs payments of coin as a `Transfer`, now or after a scheduled upgrade. Other chains show that by their logs. */
  readonly coinLogs?: "eip-7708" | "zk-stack"
  /** The token contract that moves CELO through a precompile. Elsewhere, a call of that address succeeds and moves nothing. */
  readonly celoToken?: string
  /** Set if its nodes are known to leave logs out, so that a new network compares them with the receipts. */
  readonly nodesOmitLogs?: true
  /** Its name in the URLs of Safe's own service, from the package @safe-global/api-kit. */
  readonly safeServiceName?: string
  /** What its users must know, whichever node they use. `init` prints these sentences. */
  readonly quirks?: ReadonlyArray<string>
  /** The one of its `tokens` that wraps its coin one to one. */
  readonly wrappedCoin?: string
  /** Its major tokens, from the Aave address book by BGD Labs (`@bgd-labs/aave-address-book` 4.44). */
  readonly tokens?: ReadonlyArray<string>
}
