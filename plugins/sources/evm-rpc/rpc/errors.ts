import { Effect, Schema } from "effect"
import { SourceUnavailable } from "../../../../core/plugin/index.ts"

/**
 * Why a call failed.
 *
 * - `unreachable`: no complete answer came
 * - `malformed`: the answer is not JSON-RPC, or has the wrong shape
 * - `range`: the node never serves this many blocks at once
 * - `too-many`: these blocks hold too much for one answer
 * - `allowance`: the answer exceeds the memory allowed for reading ahead
 * - `quota`: too many requests for now; says nothing about the range
 * - `overload`: the node cannot serve now
 * - `missing`: the node does not have these blocks
 * - `unsupported`: the node does not have the method
 * - `refused`: any other error that the node returned
 * - `wrong-chain`: the node serves another chain
 */
export const FailureKind = Schema.Literals([
  "unreachable",
  "malformed",
  "range",
  "too-many",
  "allowance",
  "quota",
  "overload",
  "missing",
  "unsupported",
  "refused",
  "wrong-chain",
])
export type FailureKind = typeof FailureKind.Type

/** What a node said about the ranges that it serves. */
export interface RangeHint {
  /** The maximum number of blocks. */
  readonly blocks?: number
  /** An inclusive range that the node suggests. */
  readonly from?: number
  readonly to?: number
}

/** A call failed. `reason` names the node and holds nothing secret. */
export class RpcFailure extends Schema.TaggedError<RpcFailure>()("RpcFailure", {
  kind: FailureKind,
  reason: Schema.String,
  hint: Schema.optionalKey(
    Schema.Struct({
      blocks: Schema.optionalKey(Schema.Number),
      from: Schema.optionalKey(Schema.Number),
      to: Schema.optionalKey(Schema.Number),
    }),
  ),
  /** The lowest block that the node says it has. */
  lowest: Schema.optionalKey(Schema.Number),
  retryAfterMs: Schema.optionalKey(Schema.Number),
  /** The number of calls per batch that the message names. */
  batchLimit: Schema.optionalKey(Schema.Number),
  /** The HTTP status, if the body is not JSON-RPC or the status tells the cause. */
  status: Schema.optionalKey(Schema.Number),
  /** The code of a JSON-RPC error. */
  code: Schema.optionalKey(Schema.Number),
  /** No response came in time. */
  timedOut: Schema.optionalKey(Schema.Boolean),
}) {
  override get message() {
    return this.reason
  }
}

/** Reports a failed call to the runtime. */
export const unavailable = (cause: RpcFailure): Effect.Effect<never, SourceUnavailable> =>
  Effect.fail(new SourceUnavailable({ reason: cause.reason, cause }))

/** An error as a node returned it. `code` is null for a plain HTTP error. */
export interface NodeError {
  readonly status: number
  readonly code: number | null
  readonly message: string
}

/** What an error means. */
export interface Classified {
  readonly kind: FailureKind
  readonly hint?: RangeHint
  readonly lowest?: number
  readonly batchLimit?: number
}

const NUMBER = String.raw`(\d[\d,_]*)`

/** Messages about a fixed range limit. The capture group, if any, is the limit. */
const STRUCTURAL: ReadonlyArray<RegExp> = [
  new RegExp(String.raw`requested too many blocks.*maximum is set to ${NUMBER}`, "is"),
  new RegExp(String.raw`max(?:imum)? (?:block )?range(?: is| of)?:? ${NUMBER}`, "i"),
  new RegExp(String.raw`maximum (?:allowed )?number of (?:requested )?blocks(?: is|:)? ${NUMBER}`, "i"),
  new RegExp(String.raw`block range (?:is )?too (?:wide|large)(?:.*?maximum(?: allowed)?(?: is)? ${NUMBER})?`, "is"),
  new RegExp(String.raw`limited to (?:an? |0 ?- ?|at most )?${NUMBER}[- ]blocks?`, "i"),
  new RegExp(String.raw`limited to (?:an? )?${NUMBER}[- ](?:block )?range`, "i"),
  new RegExp(String.raw`exceeds the range allowed for your plan(?: \(\d[\d,]* ?> ?${NUMBER}\))?`, "i"),
  new RegExp(String.raw`limit the query to (?:at most )?${NUMBER} blocks`, "i"),
  new RegExp(String.raw`ranges? over ${NUMBER} blocks`, "i"),
  new RegExp(String.raw`range \d[\d,]* exceeds (?:the )?(?:limit|maximum)(?: of)? ${NUMBER}`, "i"),
  new RegExp(String.raw`(?:up to|at most|maximum of|max) (?:an? )?${NUMBER}[- ]blocks?(?: range)?`, "i"),
  new RegExp(String.raw`block range (?:limit )?(?:exceeded|exceeds)(?:.*?(?:limit|max\w*)[^\d]*${NUMBER})?`, "is"),
  /exceed(?:s|ed)? (?:the )?(?:max(?:imum)? )?block range/i,
]

const HINTS: ReadonlyArray<RegExp> = [
  /block range(?: should work)?:?\s*\[\s*(0x[0-9a-f]+)\s*,\s*(0x[0-9a-f]+)\s*\]/i,
  /range\s+(0x[0-9a-f]+|\d+)\s*-\s*(0x[0-9a-f]+|\d+)/i,
]

const TOO_MANY =
  /query returned more than|logs matched by query exceeds|exceeds? max(?:imum)? results|response size|response (?:is )?too (?:big|large)|response exceeds|query timeout exceeded|reduce (?:your|the) block range|too many (?:results|logs)|result set (?:is )?too large/i

const MISSING =
  /unknown block|header not found|block not found|missing trie node|height is not available|(?:history|state|block|data) (?:has been |is )?pruned|pruned (?:history|data|block)|(?:beyond|ahead of|after|greater than) (?:the )?(?:current )?(?:head|last(?: accepted)? block|latest block)|block is out of range/i

const BASE_HEIGHT = new RegExp(String.raw`base height:? ${NUMBER}`, "i")

const QUOTA =
  /rate.?limit|rate exceeded|too many requests|quota|capacity|daily request|request limit|requests? per|compute units|credits|throttl|usage limit|call rate|exceeded .*(?:per second|per day|per month)/i

const OVERLOAD =
  /no backend is currently healthy|overload|temporar|unavailable|server (?:is )?busy|time.?d? ?out|try again|internal (?:server )?error/i

const UNSUPPORTED =
  /method .*(?:not (?:found|supported|available|allowed|exist)|does not exist|unsupported)|unsupported method/i

/** Words that distinguish a limit on logs from a quota when both have the same code. */
const ABOUT_LOGS = /\b(?:logs?|results?|blocks?|range|size)\b/i

/** "Up to 2,000 blocks, or any range with up to 10,000 logs" names no limit on blocks. */
const ALTERNATIVE = /\bor\b.*\d[\d,]*k? (?:logs|results)/is

/** A number of blocks in an unrecognised message. */
const SOME_BLOCKS = new RegExp(String.raw`\b${NUMBER}[- ]blocks?\b`, "gi")

/** A number that can be the size of a batch. */
const SOME_CALLS = /(?<![\w.,-])([1-9]\d?)(?!\w|[.,]\d| ?[kmg]i?b)/gi

const toNumber = (text: string): number => Number(text.replaceAll(/[,_]/g, ""))

/** Messages may name both what was asked for and the limit. */
const smallest = (message: string, pattern: RegExp): number | null => {
  const numbers = Array.from(message.matchAll(pattern), (found) => toNumber(found[1]!))
  return numbers.length === 0 ? null : Math.min(...numbers)
}

const structural = (message: string): Classified | null => {
  for (const pattern of STRUCTURAL) {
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
    const [from, to] = [Number(found[1]), Number(found[2])]
    if (Number.isSafeInteger(from) && Number.isSafeInteger(to) && from <= to) return { from, to }
  }
  return null
}

const byCode = ({ status, code, message }: NodeError): FailureKind => {
  if (status === 429) return "quota"
  if (code === -32601 || UNSUPPORTED.test(message)) return "unsupported"
  if (code === -32700) return "malformed"
  if (QUOTA.test(message)) return "quota"
  if (code === -32005) return ABOUT_LOGS.test(message) ? "too-many" : "quota"
  if (status === 413) return "too-many"
  if (status >= 500 || OVERLOAD.test(message)) return "overload"
  return "refused"
}

/** Classifies a node's error. The message comes first, because nodes use the same code for different things. */
export const classify = (error: NodeError): Classified => {
  const { message } = error
  const hint = suggested(message)
  const limit = structural(message)
  const isFixed = !ALTERNATIVE.test(message)
  if (hint !== null && !(isFixed && limit?.hint !== undefined)) return { kind: "too-many", hint }
  if (limit !== null) return isFixed ? limit : { ...limit, kind: "too-many" }
  if (TOO_MANY.test(message)) return { kind: "too-many" }
  if (MISSING.test(message)) {
    const base = BASE_HEIGHT.exec(message)?.[1]
    return base === undefined ? { kind: "missing" } : { kind: "missing", lowest: toNumber(base) }
  }
  const kind = byCode(error)
  const blocks = smallest(message, SOME_BLOCKS)
  if (blocks !== null) return { kind, hint: { blocks } }
  const batchLimit = /batch/i.test(message) ? smallest(message, SOME_CALLS) : null
  return batchLimit === null ? { kind } : { kind, batchLimit }
}

/** Whether the node said that it was asked for too much at once. */
export const isTooLarge = ({ kind }: RpcFailure): boolean => kind === "range" || kind === "too-many"

/** Whether a node that is down fails like this. Some nodes fail the same way when a request is too large. */
export const mayBeOutage = ({ kind }: RpcFailure): boolean =>
  kind === "unreachable" || kind === "overload" || kind === "malformed"

/** Whether the response had this HTTP status, or quotes it, as a gateway does with that of its upstream. */
export const hasStatus = (failure: RpcFailure, status: number): boolean =>
  failure.status === status || failure.reason.includes(`HTTP ${status}`)

export const INVALID_PARAMS = -32602

/** Whether more than the code -32005 points to a quota. A bare "limit exceeded" can also be about the range. */
export const isStatedQuota = (failure: RpcFailure): boolean =>
  failure.kind === "quota" && (hasStatus(failure, 429) || QUOTA.test(failure.reason))

const SHORT_WAIT_MS = 2000

/** Whether a quota lasts too long to wait for it without reporting it. */
export const isLongQuota = ({ reason, retryAfterMs = 0 }: RpcFailure): boolean =>
  retryAfterMs > SHORT_WAIT_MS || /daily|monthly|per (?:day|month)/i.test(reason)

/** The message without methods, numbers and hashes, to recognise the same error for another call. */
export const wordsOf = ({ reason }: RpcFailure): string => reason.replaceAll(/eth_\w+|\w*\d\w*/g, "")

/** Adds what to do about a failure of the smallest possible request. */
export const withRemedy = (failure: RpcFailure, what: string): RpcFailure =>
  isTooLarge(failure) || mayBeOutage(failure) || failure.kind === "refused"
    ? new RpcFailure({
        ...failure,
        reason: `${failure.reason}; the node does not serve ${what}; if this lasts, add a node with higher limits to urls`,
      })
    : failure

/** Whether the same call may succeed after a wait. */
export const isTransient = ({ kind }: Pick<RpcFailure, "kind">): boolean =>
  kind === "quota" || kind === "overload" || kind === "unreachable"

/** Whether the node may lack the method or parameter. Not all nodes use the standard error for that. */
export const mayBeUnsupported = ({ kind }: RpcFailure): boolean => kind === "unsupported" || kind === "refused"
