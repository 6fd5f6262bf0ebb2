import { Effect } from "effect"
import { rpcProxy, UNKNOWN_METHOD } from "../../support/rpc-proxy.ts"
import { waitUntil } from "../../support/wait.ts"
import { startNode, SWAP } from "../chain.ts"
import type { Program } from "../program.ts"
import { bodyOf, startReceivers } from "../receivers.ts"

const NETWORK = "audited"

/** The head when the release stops. */
export const HEAD_AT_UPGRADE = 14

/** The first block whose receipts the release is refused. */
export const FIRST_OWED = 7

const chainTo = (head: number) => Array.from({ length: head + 1 }, (_, label) => label)

export const auditResources = {
  networks: [
    {
      id: NETWORK,
      module: "evm-rpc",
      config: {
        chain_id: 31_337,
        urls: ["env:audited_node"],
        confirmations: 0,
        start: 3,
        poll_interval_ms: 200,
        audit: "receipts",
      },
    },
  ],
  monitors: [{ id: NETWORK, network: NETWORK, selector: { kind: "event", event: SWAP }, sinks: [NETWORK] }],
  sinks: [{ id: NETWORK, module: "webhook", config: { url_secret: `env:${NETWORK}` } }],
}

/**
 * Starts a receiver, and a node that omits the second of the two swaps of each even block from `eth_getLogs`, so that only
 * the audit finds it. The node refuses the receipts of the blocks from `refusedFrom` on.
 */
export const startAudited = Effect.fnUntraced(function* (head: number, refusedFrom = Infinity) {
  const node = yield* startNode(chainTo(head))
  const receivers = yield* startReceivers(auditResources.sinks)
  const audited = new Set<number>()
  const proxy = yield* rpcProxy(node.url, async ({ method }, forward) => {
    const { result, ...answer } = await forward()
    if (method === "eth_getLogs") return { result: result.filter(({ logIndex }: any) => logIndex !== "0x1") }
    if (method === "eth_getBlockReceipts") {
      const block = Number(result[0].blockNumber)
      if (block >= refusedFrom) return UNKNOWN_METHOD
      audited.add(block)
    }
    return { result, ...answer }
  })
  /** The block of each swap that was delivered. */
  const delivered = () =>
    (receivers.newDeliveries()[NETWORK] ?? []).map((delivery) => Number(bodyOf(delivery).event.args.value))
  return {
    secrets: { ...receivers.secrets, audited_node: proxy.url },
    /** The blocks whose receipts were served. */
    audited,
    delivered,
    /** Extends the chain, and waits until the network has read it and this many swaps were delivered. */
    extendTo: Effect.fnUntraced(function* (program: Program, newHead: number, swaps: number) {
      node.setChain(chainTo(newHead))
      yield* waitUntil(`${swaps} swaps are delivered`, () => delivered().length >= swaps)
      yield* program.untilCheckpoint(NETWORK, newHead)
    }),
  }
})
