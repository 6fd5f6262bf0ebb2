import { Effect, Predicate, Schema } from "effect"
import type { Anchor } from "../../../core/plugin/index.ts"
import type { Call, Dialect, RpcFailure, RpcNode } from "../../shared/json-rpc/index.ts"

/* The calls that one node is asked, and what its errors mean. Verbosity is a boolean, which old nodes need. */

const CODES = { unknownHash: -5, heightOutOfRange: -8, starting: -28 }

const LACKS_BODY = /pruned data|block not available|not found on disk|read block from disk/i

export const dialect: Dialect = {
  trivialCall: { method: "getblockcount", params: [] },
  classify: ({ code, message }) => {
    if (code === CODES.starting) return { kind: "overload" }
    const isMissing = code === CODES.unknownHash || code === CODES.heightOutOfRange
    return isMissing || LACKS_BODY.test(message) ? { kind: "missing" } : null
  },
}

export const isStarting = ({ code }: RpcFailure): boolean => code === CODES.starting

export const Hash = Schema.String.check(Schema.isPattern(/^[0-9a-f]{64}$/))

const Count = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))

/** The work of all blocks up to one. */
const Work = Schema.String.check(Schema.isPattern(/^[0-9a-f]{1,64}$/))

export const workOf = ({ chainwork = "0" }: { readonly chainwork?: string }): bigint => BigInt(`0x${chainwork}`)

export const ChainInfo = Schema.Struct({
  blocks: Count,
  /** The height of the best header that the node knows. It exceeds `blocks` while the node is syncing. */
  headers: Schema.optionalKey(Schema.Int),
  bestblockhash: Hash,
  chainwork: Schema.optionalKey(Work),
  mediantime: Schema.optionalKey(Count),
  initialblockdownload: Schema.optionalKey(Schema.Boolean),
  /** The lowest block that a pruned node has. */
  pruneheight: Schema.optionalKey(Count),
})
export type ChainInfo = typeof ChainInfo.Type

export const Header = Schema.Struct({
  hash: Hash,
  height: Count,
  /** The number of blocks from this one to the tip, or −1 for an orphaned block. */
  confirmations: Schema.Int,
  /** The median of its timestamp and the ten before, in seconds. It never decreases. */
  mediantime: Count,
  time: Schema.optionalKey(Count),
  chainwork: Schema.optionalKey(Work),
  previousblockhash: Schema.optionalKey(Hash),
})
export type Header = typeof Header.Type

/** Makes the result null if the node does not know the hash or the height. */
export const orNull = (call: Call): Call => ({
  ...call,
  resultOfError: (error) =>
    Predicate.isObject(error) && (error["code"] === CODES.unknownHash || error["code"] === CODES.heightOutOfRange)
      ? null
      : undefined,
})

export const CHAIN_INFO: Call = { method: "getblockchaininfo", params: [] }
export const hashAt = (height: number): Call => ({ method: "getblockhash", params: [height] })
export const headerOf = (hash: string): Call => ({ method: "getblockheader", params: [hash, true] })
export const rawHeaderOf = (hash: string): Call => ({ method: "getblockheader", params: [hash, false] })
export const rawBlockOf = (hash: string): Call => ({ method: "getblock", params: [hash, false] })

export const NO_WORK =
  "it gives no chainwork, so forks cannot be compared; btcd and its offshoots are not supported. Use Bitcoin Core, Litecoin Core or Dogecoin Core"

/** Returns the node's block hashes at some heights. Fails unless its chain contains `end`. */
export const hashesOn = Effect.fnUntraced(function* ({ client }: RpcNode, heights: ReadonlyArray<number>, end: Anchor) {
  const hashes = yield* client.getAll(Hash, [...heights, end.primary].map(hashAt))
  if (hashes.at(-1) !== end.hash) return yield* client.failure("missing", `it has another block ${end.primary}`)
  return hashes.slice(0, -1)
})
