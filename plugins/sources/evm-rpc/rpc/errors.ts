import {
  type Classified,
  type FailureKind,
  hasStatus,
  namesQuota,
  type NodeError,
  type RangeHint,
  type RpcFailure,
  standardKind,
} from "../../../shared/json-rpc/index.ts"
import { ERROR_PATTERNS, NUMBER, RANGE_LIMITS } from "./error-patterns.ts"

export {
  type Classified,
  type FailureKind,
  hasStatus,
  INVALID_PARAMS,
  isTooLarge,
  isTransient,
  mayBeOutage,
  mayBeUnsupported,
  RpcFailure,
  unavailable,
  withRemedy,
  wordsOf,
} from "../../../shared/json-rpc/index.ts"

const HINTS: ReadonlyArray<RegExp> = [
  /block range(?: should work)?:?\s*\[\s*(0x[0-9a-f]+)\s*,\s*(0x[0-9a-f]+)\s*\]/i,
  /range\s+(0x[0-9a-f]+|\d+)\s*-\s*(0x[0-9a-f]+|\d+)/i,
]

/** The code that EIP-4444 gives to history that a node has deleted. */
const HISTORY_EXPIRED = 4444

const BASE_HEIGHT = new RegExp(String.raw`base height:? ${NUMBER}`, "i")

/** Words that distinguish a limit on logs from a quota when both have the same code. */
const ABOUT_LOGS = /\b(?:logs?|results?|blocks?|range|size)\b/i

/** "Up to 2,000 blocks, or any range with up to 10,000 logs" names no limit on blocks. */
const ALTERNATIVE = /\bor\b.*\d[\d,]*k? (?:logs|results)/is

/** A number of blocks in an unrecognised message. */
const SOME_BLOCKS = new RegExp(String.raw`\b${NUMBER}[- ]blocks?\b`, "gi")

/** A number that can be the size of a batch. */
const SOME_CALLS = /(?<![\w.,-])([1-9]\d?)(?!\w|[.,]\d| ?[kmg]i?b)/gi

const toNumber = (text: string): number => Number(text.replaceAll(/[,_]/g, ""))

/** The smallest number that a pattern finds in a message, which may name both what was asked for and the limit. */
const smallest = (message: string, pattern: RegExp): number | null => {
  const numbers = Array.from(message.matchAll(pattern), (found) => toNumber(found[1]!))
  return numbers.length === 0 ? null : Math.min(...numbers)
}

const rangeLimitIn = (message: string): Classified | null => {
  for (const pattern of RANGE_LIMITS) {
    const found = pattern.exec(message)
    if (found === null) continue
    const blocks = found[1] === undefined ? Number.NaN : toNumber(found[1])
    return blocks >= 1 ? { kind: "range", hint: { blocks } } : { kind: "range" }
  }
  return null
}

const suggested = (message: string): RangeHint | null => {
  for (const pattern of HINTS) {
    const found = pattern.exec(message)
    if (found === null) continue
    const from = Number(found[1])
    const to = Number(found[2])
    if (Number.isSafeInteger(from) && Number.isSafeInteger(to) && from <= to) return { from, to }
  }
  return null
}

const byCode = (error: NodeError): FailureKind => {
  const kind = standardKind(error)
  if (error.code !== -32005 || kind === "quota" || kind === "unsupported") return kind
  if (ABOUT_LOGS.test(error.message)) return "too-many"
  // BNB Chain's public nodes refuse all logs like this. If it is a rate limit, other calls will show that.
  return error.method === "eth_getLogs" ? "refused" : "quota"
}

/** Classifies a node's error. The message comes first, because nodes use the same code for different things. */
export const classify = (error: NodeError): Classified => {
  const { message } = error
  if (error.code === HISTORY_EXPIRED || ERROR_PATTERNS.expired.test(message)) return { kind: "missing" }
  const hint = suggested(message)
  const limit = rangeLimitIn(message)
  const isFixed = !ALTERNATIVE.test(message)
  if (hint !== null && !(isFixed && limit?.hint !== undefined)) return { kind: "too-many", hint }
  if (limit !== null) return isFixed ? limit : { ...limit, kind: "too-many" }
  if (ERROR_PATTERNS.tooManyLogs.test(message)) return { kind: "too-many" }
  if (ERROR_PATTERNS.missing.test(message)) {
    const base = BASE_HEIGHT.exec(message)?.[1]
    return base === undefined ? { kind: "missing" } : { kind: "missing", lowest: toNumber(base) }
  }
  const kind = byCode(error)
  const blocks = smallest(message, SOME_BLOCKS)
  if (blocks !== null) return { kind, hint: { blocks } }
  const batchLimit = /batch/i.test(message) ? smallest(message, SOME_CALLS) : null
  return batchLimit === null ? { kind } : { kind, batchLimit }
}

/** Whether more than the code -32005 points to a quota. A bare "limit exceeded" can also be about the range. */
export const isStatedQuota = (failure: RpcFailure): boolean =>
  failure.kind === "quota" && (hasStatus(failure, 429) || namesQuota(failure.said?.message ?? ""))
