/* Some chains make payments that their nodes do not show, or that only some nodes show. Monitors of payments say so. */
import { knownChain } from "../chains/table.ts"
import { readSelector, type Selector } from "../selectors/selector.ts"
import { POLYGON_TOKEN } from "../wire/coin-logs.ts"
import { TRANSFER_TOPIC } from "../wire/token-transfer.ts"

/**
 * The warning about payments on HyperEVM. Nodes with and without these transactions give a block the same hash and
 * bloom, so no answer shows that they were left out.
 */
const FROM_HYPERCORE =
  "a transfer from HyperCore is a system transaction, which most nodes leave out of blocks, receipts and logs; to be sure of it, use only nodes that show these, such as nanoreth without --hl-node-compliant"

/** Ends the advice to add a second monitor, which reports some payments of the first one too. */
const COUNT_ONCE =
  'and give both monitors "include": ["payment"], so that receive and Action.whileStanding count each payment once'

const missedCoin = (chainId: number, isTraced: boolean): string | null => {
  const chain = knownChain(chainId)
  const token = chain?.celoToken
  if (token !== undefined) {
    const when = isTraced ? "is found only by nodes with callTracer" : "is not found"
    return `CELO that is sent through its token contract ${when}; to be sure of it, watch the Transfer events of ${token}, ${COUNT_ONCE}`
  }
  if (chain?.family === "polygon") {
    const when = isTraced ? "which only some nodes trace" : "which is not found"
    return `bridged POL arrives in a state sync, ${when}; to be sure of it, watch the Deposit events of ${POLYGON_TOKEN}, ${COUNT_ONCE}`
  }
  if (chain?.family === "avalanche")
    return "AVAX that is imported from the P-Chain or the X-Chain arrives without an EVM transaction, and is not found; to be sure of it, watch the receiver's balance with a state monitor"
  if (chain?.family === "hyperevm") return FROM_HYPERCORE
  return isTraced && chain?.family === "linea"
    ? "many nodes of this chain run Besu, whose trace_block can mark a payment as reverted; use nodes with callTracer"
    : null
}

const selectsTokenTransfers = (selector: Selector): boolean => {
  const watched = readSelector(selector)
  return "events" in watched && watched.events.some(({ topic0 }) => topic0 === TRANSFER_TOPIC)
}

/**
 * The warnings about the payments of a chain that a selector will or may miss.
 *
 * @param isDerived whether a watch derives the monitor. A watch guards tokens by their balances, which show every transfer.
 */
export const missedPayments = (selector: Selector, chainId: number, isDerived = false): ReadonlyArray<string> => {
  if (selector.kind === "native_transfer") {
    const missed = missedCoin(chainId, selector.depth === "any")
    return missed === null ? [] : [missed]
  }
  return knownChain(chainId)?.family === "hyperevm" && !isDerived && selectsTokenTransfers(selector)
    ? [FROM_HYPERCORE]
    : []
}
