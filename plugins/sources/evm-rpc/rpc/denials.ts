/*
 * A gateway spreads calls over its machines, and one that lags or is faulty denies blocks that the others have. If a read of
 * 32 headers had to start over after each such answer, it would hardly ever end at a gateway that denies one in ten.
 */
import { Predicate, Result } from "effect"
import type { Answer, Call } from "../../../shared/json-rpc/index.ts"

const OF_BLOCKS = new Set([
  "eth_getBlockByNumber",
  "eth_getBlockByHash",
  "eth_getBlockReceipts",
  "eth_getTransactionReceipt",
])

const BLOCK_NUMBER = /^0x[\da-f]{1,14}$/i

/** Makes the test whether one node's answer denies a block or receipt that the node probably has. */
export const makeDenialCheck = () => {
  /** The newest block that the node has served. It rightly denies later ones. */
  let newest = -1
  return ({ method, params: [subject] }: Call, answer: Answer): boolean => {
    if (!OF_BLOCKS.has(method)) return false
    const result = Result.getOrNull(answer)
    if (Predicate.isObject(result) && typeof result["number"] === "string") {
      const number = Number(result["number"])
      if (subject === "latest" || number > newest) newest = number
    }
    const isDenied = Result.isSuccess(answer) ? result === null : answer.failure.kind === "missing"
    return isDenied && (!BLOCK_NUMBER.test(String(subject)) || Number(subject) <= newest)
  }
}
