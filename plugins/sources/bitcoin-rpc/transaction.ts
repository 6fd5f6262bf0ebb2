import { Effect } from "effect"
import type { Malformed, SourceError, TransactionFacts } from "../../../core/plugin/index.ts"
import { orUnavailable } from "../../shared/json-rpc/index.ts"
import { addressOfScript } from "./address.ts"
import { DECIMALS } from "./chains.ts"
import { NO_TXID, placeOfTransaction, txidOf } from "./locate.ts"
import { hashText, outputsOf } from "./raw-block.ts"
import type { ChainReader } from "./reader.ts"

const ONLY_OUTPUTS =
  "Only outputs are shown, and one may be the sender's change. A block does not say whose coins were spent, or the fee."

/** Describes a transaction for the console's page. Its outputs are taken from the verified block. */
export const describeTransaction = Effect.fnUntraced(function* (
  reader: ChainReader,
  written: string,
): Effect.fn.Return<TransactionFacts | Malformed, SourceError> {
  const { chain } = reader
  const hash = txidOf(written)
  if (hash === null) return NO_TXID
  const known = { _tag: "Transaction", hash, explorer: chain.explorer } as const
  const place = yield* placeOfTransaction(reader, hash)
  if ("reason" in place) return { ...known, status: place.status, notes: [place.reason] }
  const { transactions, timestamp } = yield* orUnavailable(reader.body(place))
  const own = transactions.find(({ id }) => hashText(id) === hash)
  if (own === undefined)
    return {
      ...known,
      status: "UNKNOWN",
      notes: [`The node places it in block ${place.height}, which does not hold it.`],
    }
  const asset = { address: null, symbol: chain.unit, decimals: DECIMALS }
  const outputs = outputsOf(own).map(({ script, value }) => ({ account: addressOfScript(chain, script), value }))
  const paysScripts = outputs.some(({ account, value }) => account === null && value > 0n)
  return {
    ...known,
    status: "SUCCEEDED",
    block: place.height,
    time: timestamp * 1000,
    movements: outputs.flatMap(({ account, value }) => (account === null ? [] : [{ account, asset, value }])),
    gaps: [ONLY_OUTPUTS, ...(paysScripts ? ["Payments to scripts without an address are left out."] : [])],
  }
})
