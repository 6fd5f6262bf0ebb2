import { Effect } from "effect"
import type { Malformed, Movement, SourceError, TransactionFacts } from "../../../core/plugin/index.ts"
import { type Nodes, orUnavailable } from "../../shared/json-rpc/index.ts"
import { isSignature, SOL_DECIMALS } from "./address.ts"
import type { Change } from "./block.ts"
import { findStatus, NO_SIGNATURE, notFinal, UNKNOWN } from "./locate.ts"
import { getBlock } from "./rpc.ts"

const SOL = { address: null, symbol: "SOL", decimals: SOL_DECIMALS }

const movementOf = (change: Change): Movement => ({
  value: change.after - change.before,
  ...(change.kind === "native_balance"
    ? { account: change.address, asset: SOL }
    : { account: change.owner, asset: { address: change.mint, symbol: null, decimals: change.decimals } }),
})

/** Describes a transaction by comparing the balances before and after it. Instructions are not decoded. */
export const describeTransaction = Effect.fnUntraced(function* (
  nodes: Nodes,
  hash: string,
): Effect.fn.Return<TransactionFacts | Malformed, SourceError> {
  if (!isSignature(hash)) return NO_SIGNATURE
  const known = { _tag: "Transaction", hash } as const
  const status = yield* orUnavailable(findStatus(nodes, hash))
  if (status === undefined) return { ...known, status: "UNKNOWN", notes: [UNKNOWN] }
  const { slot, error, isFinal } = status
  if (!isFinal) return { ...known, status: "PENDING", notes: [notFinal(slot)] }
  if (error !== null) return { ...known, status: "REVERTED", block: slot, revertReason: error }
  const { changes, timestamp, unknown } = yield* orUnavailable(nodes.use(({ client }) => getBlock(client, slot)))
  const own = changes.filter(({ transaction }) => transaction.signature === hash)
  const transaction = own[0]?.transaction
  const fee = transaction && { account: transaction.feePayer, asset: SOL, value: transaction.fee }
  return {
    ...known,
    status: "SUCCEEDED",
    block: slot,
    time: timestamp === null ? undefined : timestamp * 1000,
    from: transaction?.feePayer,
    fee,
    // The payer's balance includes the fee, so that is added back.
    movements: [...own.map(movementOf), ...(fee ? [fee] : [])],
    gaps: Array.from(new Set(Object.values(unknown)), (what) => `The node has not recorded ${what} of this block.`),
  }
})
