import { Effect, Result } from "effect"
import { fetchLatestHeader } from "../../reading/block-reads.ts"
import { logsInPieces } from "../../reading/logs/log-reads.ts"
import { refusesAny } from "../../reading/logs/refused.ts"
import { passes } from "../../routing/log-filter.ts"
import { isTransient } from "../../rpc/errors.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { transactionOf } from "../../wire/logs.ts"
import { addressTopic, type TokenTransfer, TRANSFER_TOPIC, transferIn } from "../../wire/token-transfer.ts"
import { optionalAddress, readObject } from "../../wire/values.ts"
import { retryTransient } from "../retry.ts"

/** The search goes back in growing ranges until one of these ends it. */
const TIMEOUT = "10 seconds"
const ENOUGH_TRANSFERS = 10_000

const FIRST_RANGE = 250

export interface Transfer extends TokenTransfer {
  readonly token: string
  readonly transaction: string | null
}

export interface RecentTransfers {
  /** Of ERC-20 tokens, newest first. Any contract can log one. */
  readonly transfers: ReadonlyArray<Transfer>
  /** How many of the newest blocks were searched; null if all were. */
  readonly searched: number | null
  /** Whether the nodes failed in a way that may pass. */
  readonly hasFailed: boolean
}

/** The transfers from and to an address, as far back as the nodes serve them in time. */
export const recentTransfers = Effect.fnUntraced(function* (
  nodes: Nodes,
  holder: string,
): Effect.fn.Return<RecentTransfers> {
  const own = [addressTopic(holder)]
  const filters = [[own], [null, own]].map((topics) => ({ address: null, topics: [[TRANSFER_TOPIC], ...topics] }))
  const transfers: Array<Transfer> = []
  let searched: number | null = 0
  const ended = yield* Effect.gen(function* () {
    const head = (yield* retryTransient(nodes.use(fetchLatestHeader))).number
    while (searched !== null && transfers.length < ENOUGH_TRANSFERS) {
      const to: number = head - searched
      const from: number = Math.max(0, to - Math.max(FIRST_RANGE, searched) + 1)
      const pieces = yield* retryTransient(
        nodes.use((node) => logsInPieces(node, from, to, filters, () => [], null), { from }),
      )
      for (const log of pieces.flatMap(({ logs }) => logs).toReversed()) {
        const transfer = log.topics.length === 3 && filters.some((one) => passes(one, log)) ? transferIn(log) : null
        if (transfer !== null && transfer.value > 0n && transfer.from !== transfer.to)
          transfers.push({ ...transfer, token: log.address, transaction: transactionOf(log)?.hash ?? null })
      }
      searched = from === 0 ? null : head - from + 1
      // Receipts take a call for each block.
      if (nodes.list.every((node) => refusesAny(node, filters))) break
    }
    // `searched` tells the user how far it came.
  }).pipe(Effect.timeout(TIMEOUT), Effect.result)
  const failure = Result.isFailure(ended) ? ended.failure : null
  const hasFailed = failure?._tag === "RpcFailure" ? isTransient(failure) : failure !== null && searched === 0
  return { transfers, searched, hasFailed }
})

/** Those of the transfers whose transaction the holder sent, or ran as a wallet, which a stranger's token cannot pretend. */
export const sentByItself = (nodes: Nodes, holder: string, isWallet: boolean, transfers: ReadonlyArray<Transfer>) =>
  Effect.filter(
    transfers,
    ({ transaction }) =>
      nodes
        .use(({ client }) =>
          Effect.flatMap(client.call({ method: "eth_getTransactionByHash", params: [transaction] }), (answer) =>
            client.read(() => readObject(answer ?? {}, "a transaction")),
          ),
        )
        .pipe(
          retryTransient,
          Effect.map(({ from, to }) => [from, isWallet && to].map(optionalAddress).includes(holder)),
        ),
    { concurrency: 4 },
  )
