/*
 * An inspection runs the code of contracts, so this chain is anvil's. The recording holds its signed transactions, and
 * anvil mines the same blocks from them again, whatever has since happened to the contracts of other tests.
 */
import assert from "node:assert/strict"
import { createServer } from "node:http"
import { text } from "node:stream/consumers"
import { Effect } from "effect"
import type { Hex } from "viem"
import { type Anvil, anvil } from "../../support/anvil.ts"
import { listen } from "../../support/http-proxy.ts"

/** Two hours before the release's clock starts, so that no block lies in its future. */
const GENESIS_TIME = Date.parse("2025-12-31T22:00:00Z") / 1000

/** Each block is as far from the last as the samples of a watch's monitors are. */
const BLOCK_SECONDS = 30

export interface RecordedBlock {
  readonly hash: Hex
  /** The time since the block before. The recording of 0.5.0 lacks it, and has only `BLOCK_SECONDS`. */
  readonly seconds?: number
  readonly transactions: ReadonlyArray<Hex>
}

interface Call {
  readonly id: unknown
  readonly method: string
  readonly params?: ReadonlyArray<any>
}

const headOf = async ({ client }: Anvil) => Number(await client.getBlockNumber())

/** All blocks after the first. */
export const recordBlocks = async (node: Anvil): Promise<Array<RecordedBlock>> => {
  const raw = (hash: Hex) => node.client.request<any>({ method: "eth_getRawTransactionByHash", params: [hash] })
  const numbers = Array.from({ length: await headOf(node) }, (_, index) => BigInt(index + 1))
  return Promise.all(
    numbers.map(async (blockNumber) => {
      const { hash, timestamp, transactions } = await node.client.getBlock({ blockNumber })
      const parent = await node.client.getBlock({ blockNumber: blockNumber - 1n })
      const seconds = Number(timestamp - parent.timestamp)
      return { hash, seconds, transactions: (await Promise.all(transactions.map(raw))) as Array<Hex> }
    }),
  )
}

const replay = async ({ client }: Anvil, blocks: ReadonlyArray<RecordedBlock>) => {
  await client.setAutomine(false)
  for (const { hash, seconds = BLOCK_SECONDS, transactions } of blocks) {
    await client.setBlockTimestampInterval({ interval: seconds })
    for (const serializedTransaction of transactions) await client.sendRawTransaction({ serializedTransaction })
    await client.mine({ blocks: 1 })
    assert.equal((await client.getBlock()).hash, hash, "this version of anvil mines other blocks than the recorded")
  }
  await client.setAutomine(true)
}

/** Starts a chain with these blocks, and a node in front of it that can lack the logs of one block. */
export const startChain = Effect.fnUntraced(function* (blocks: ReadonlyArray<RecordedBlock>) {
  const chain = yield* anvil(["--hardfork", "prague", "--timestamp", `${GENESIS_TIME}`])
  yield* Effect.promise(async () => {
    await replay(chain, blocks)
    await chain.client.setBlockTimestampInterval({ interval: BLOCK_SECONDS })
  })

  let pruned: number | null = null
  const numberOf = async (id: string = "latest"): Promise<number> => {
    if (id.length === 66) return Number((await chain.client.getBlock({ blockHash: id as Hex })).number)
    return id.startsWith("0x") ? Number(id) : id === "earliest" ? 0 : headOf(chain)
  }
  const needsPruned = async ({ method, params = [] }: Call, block: number) => {
    if (method === "eth_getBlockReceipts") return (await numberOf(params[0])) === block
    if (method !== "eth_getLogs") return false
    const { blockHash, fromBlock = blockHash, toBlock = blockHash } = params[0]
    return (await numberOf(fromBlock)) <= block && block <= (await numberOf(toBlock))
  }
  const headers = { "content-type": "application/json" }
  const answer = async (call: Call) =>
    pruned !== null && (await needsPruned(call, pruned))
      ? { jsonrpc: "2.0", id: call.id, error: { code: 4444, message: "pruned history unavailable" } }
      : (await fetch(chain.url, { method: "POST", headers, body: JSON.stringify(call) })).json()
  const server = createServer(async (request, response) => {
    try {
      const calls: Call | Array<Call> = JSON.parse(await text(request))
      const body = await (Array.isArray(calls) ? Promise.all(calls.map(answer)) : answer(calls))
      response.writeHead(200, headers).end(JSON.stringify(body))
    } catch {
      // The client or anvil has stopped.
      response.destroy()
    }
  })

  return {
    anvil: chain,
    url: `http://127.0.0.1:${yield* listen(server)}`,
    head: Effect.promise(() => headOf(chain)),
    /** Refuses the logs of this block from now on. With null, it serves all again. */
    prune: (block: number | null) => void (pruned = block),
    /** Mines a block this much later than the last. */
    mineAfter: (seconds = BLOCK_SECONDS) =>
      Effect.promise(async () => {
        await chain.client.setBlockTimestampInterval({ interval: seconds })
        await chain.mine(1)
        await chain.client.setBlockTimestampInterval({ interval: BLOCK_SECONDS })
      }),
  }
})
