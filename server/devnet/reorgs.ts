import { Clock, Effect, Random } from "effect"
import { backgroundJob } from "../../core/plugin/for-server.ts"
import { type Address, type Hex, isAddressEqual } from "viem"
import { announceReorg } from "../http/graphiql-countdown.ts"
import { TOKEN_ADDRESS } from "./token.ts"
import { callOf, movesOf } from "./traffic.ts"
import type { Wallet } from "./wallet.ts"

/** The time between two reorgs, in ms. */
export interface ReorgPeriod {
  readonly least: number
  readonly most: number
}

/** A transaction for a replacement block. The node signs it and assigns its nonce. */
interface Call {
  readonly from: Address
  readonly to: Address
  readonly data: Hex
}

/** A call, and which of the new blocks holds it, counted from 0. */
type Placed = readonly [call: Call, offset: number]

/**
 * The number of blocks that a reorg replaces. Every third block has a large transfer, and the newest may not
 * be read yet, so this depth retracts a match.
 */
export const DEPTH = 4

const MINUTE = 60

// Methods of the node that viem has no types for.

interface DropAll {
  readonly Parameters?: undefined
  readonly ReturnType: null
}

interface Reorg {
  readonly Parameters: [depth: number, transactions: ReadonlyArray<Placed>]
  readonly ReturnType: null
}

interface SetTime {
  readonly Parameters: [milliseconds: number]
  readonly ReturnType: number
}

/** The transactions of `depth` blocks from `first`, in order. */
const callsFrom = Effect.fnUntraced(function* (wallet: Wallet, first: bigint, depth: number) {
  const calls: Array<Placed> = []
  for (let offset = 0; offset < depth; offset++) {
    const { transactions } = yield* wallet.attempt((client) =>
      client.getBlock({ blockNumber: first + BigInt(offset), includeTransactions: true }),
    )
    for (const { from, to, input } of transactions) if (to !== null) calls.push([{ from, to, data: input }, offset])
  }
  return calls
})

/** Replaces the newest blocks. About half of their transactions are mined again, along with new ones. */
const reorganise = Effect.fnUntraced(function* (wallet: Wallet, holders: ReadonlyArray<Address>, above: bigint) {
  const head = yield* wallet.attempt((client) => client.getBlockNumber({ cacheTime: 0 }))
  const depth = Math.min(DEPTH, Number(head - above))
  if (depth < 1) return
  const first = head - BigInt(depth - 1)
  const old = yield* callsFrom(wallet, first, depth)
  // Calls of the protocol depend on those before them, so they are dropped.
  const again = yield* Effect.filter(
    old.filter(([{ to }]) => isAddressEqual(to, TOKEN_ADDRESS)),
    () => Random.nextBoolean,
  )
  const others: Array<Placed> = []
  for (let offset = 0; offset < depth; offset++) {
    const moves = yield* movesOf(yield* Random.nextIntBetween(0, MINUTE), holders)
    others.push(...moves.map((move): Placed => [callOf(move), offset]))
  }
  // Pending transactions could never be mined if the transactions with the nonces before theirs are orphaned.
  yield* wallet.attempt((client) => client.request<DropAll>({ method: "anvil_dropAllTransactions" }))
  yield* wallet.attempt((client) =>
    client.request<Reorg>({ method: "anvil_reorg", params: [depth, [...again, ...others]] }),
  )
  // The node's clock went back with the blocks.
  const now = yield* Clock.currentTimeMillis
  yield* wallet.attempt((client) => client.request<SetTime>({ method: "anvil_setTime", params: [now] }))
  const blocks = depth === 1 ? `block ${head}` : `blocks ${first} to ${head}`
  yield* Effect.logInfo(
    `devnet: a reorg replaced ${blocks}; ${again.length} of ${old.length} transactions were mined again`,
  )
})

/**
 * Periodically replaces the newest blocks, but only those after `above`. A failed reorg is logged
 * and skipped.
 */
export const keepReorganising = Effect.fnUntraced(function* (
  wallet: Wallet,
  holders: ReadonlyArray<Address>,
  above: bigint,
  { least, most }: ReorgPeriod,
): Effect.fn.Return<never> {
  const next = Effect.gen(function* () {
    const waitMs = yield* Random.nextIntBetween(least, most)
    yield* announceReorg(waitMs)
    yield* Effect.sleep(waitMs)
    yield* wallet.mining
      .withPermit(reorganise(wallet, holders, above))
      .pipe(Effect.catchTag("DevnetError", ({ message }) => Effect.logWarning(`${message}; the reorg is skipped`)))
  })
  return yield* backgroundJob("reorganise the devnet", next)
})
