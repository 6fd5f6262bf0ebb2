import { Effect } from "effect"
import { addressOfScript } from "../../../../plugins/sources/bitcoin-rpc/address.ts"
import { CHAINS } from "../../../../plugins/sources/bitcoin-rpc/chains.ts"
import plugin from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import "../../../../plugins/sources/bitcoin-rpc/source.ts"
import { Random } from "../../../../server/devnet/simulated/random.ts"
import { makeBlock, makeTransaction, SCRIPTS } from "../../../support/bitcoin-blocks.ts"
import { extended, type Reply, rpcError, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { type Chain, CUSTOMERS, nowInSeconds, type StartChain, transactionsOf, type Transfer } from "./chain.ts"

const METHODS = ["getblock", "getblockhash", "getblockheader", "getblockchaininfo", "getchaintips"]

const ERRORS = [
  rpcError(-28, "Loading block index"),
  rpcError(-5, "Block not found"),
  rpcError(-8, "Block height out of range"),
  rpcError(-1, "Block not available (pruned data)"),
]

/** By how many blocks Bitcoin's median time trails. */
export const MEDIAN_BLOCKS = 6

type Lie = readonly [method: string, says: string, answer: (honest: string) => Reply]

export const startChain: StartChain = Effect.fnUntraced(function* (random, count) {
  let chain = extended()
  const transfersIn = new Map<string, ReadonlyArray<Transfer>>()
  const nodes = yield* Effect.replicateEffect(startBitcoinNode(chain), count)

  const mine = (transfers: ReadonlyArray<Transfer>) => {
    const { hash, timestamp } = chain.at(-1)!
    const block = makeBlock(hash, Math.max(timestamp + 1, nowInSeconds()), [
      makeTransaction(`coinbase ${transfersIn.size}`, [[SCRIPTS.key(0), 1n]], "coinbase"),
      ...transactionsOf(transfers).map(({ customer, amount, count: length }) =>
        makeTransaction(
          `payment ${amount}`,
          Array.from({ length }, () => [SCRIPTS.segwit(customer), BigInt(amount)]),
        ),
      ),
    ])
    transfersIn.set(block.hash, transfers)
    chain = [...chain, block]
  }

  const lie: Chain["lie"] = (node) => {
    const [error, other] = [random.pick(ERRORS), random.pick(chain.slice(1))]
    const [method, says, answer] = random.pick<Lie>([
      [random.pick(METHODS), JSON.stringify(error), () => error],
      [random.pick(METHODS), "null", () => ({ result: null })],
      ["getblock", "another block", () => ({ result: other.hex })],
      ["getblock", "a part of the block", (hex) => ({ result: hex.slice(0, -20) })],
      ["getblock", "other recipients", (hex) => ({ result: hex.replaceAll(SCRIPTS.segwit(0), SCRIPTS.segwit(99)) })],
    ])
    const { state } = nodes[node]!
    const moments = new Random(random.next(), "lies")
    state.fault = (called, _, honest) =>
      called === method && "result" in honest && moments.chance(0.7) ? answer(String(honest.result)) : honest
    return { says: `answers ${method} with ${says}`, end: () => void (state.fault = (_, __, honest) => honest) }
  }

  return {
    plugin,
    config: { chain: "bitcoin" },
    selectors: { output: { kind: "output", to: CUSTOMERS } },
    overlaps: { mined: { kind: "output", to: CUSTOMERS, coinbase: true } },
    urls: nodes.map(({ url }) => url),
    isFinal: false,
    addressOf: (customer) => addressOfScript(CHAINS.bitcoin, Buffer.from(SCRIPTS.segwit(customer), "hex"))!,
    blocks: () => chain.map(({ hash }, number) => ({ number, hash, transfers: transfersIn.get(hash) ?? [] })),
    mine,
    abandon: (depth) => void (chain = chain.slice(0, -depth)),
    snapshot: () => {
      const fork = chain
      return { showOn: (node) => void (nodes[node]!.state.chain = fork), revive: () => void (chain = fork) }
    },
    showOn: (node) => void (nodes[node]!.state.chain = chain),
    lie,
    inventedForks: [],
  } satisfies Chain
})
