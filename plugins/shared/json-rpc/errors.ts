import { Effect, Schema } from "effect"
import { replaceMessage } from "../../../core/base/replace-message.ts"
import { type SourceError, SourceUnavailable } from "../../../core/plugin/index.ts"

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

/** A call failed. `reason` is for people: it names the node and holds nothing secret. Decide by the other fields. */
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
  /** What the node itself said, shortened and without secrets. Absent if it said nothing about the failure. */
  said: Schema.optionalKey(
    Schema.Struct({ status: Schema.Number, code: Schema.NullOr(Schema.Number), message: Schema.String }),
  ),
  /** What an answer showed without saying so: the node ignores an option, or the call exceeds one of its limits. */
  shown: Schema.optionalKey(Schema.Literals(["unsupported", "over-limit"])),
  /** No response came in time. */
  timedOut: Schema.optionalKey(Schema.Boolean),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** A node's answer does not have the shape that its method specifies, or fails a check. */
export class MalformedAnswer extends Error {
  override readonly name = "MalformedAnswer"
}

/** A result holds something else than was asked for. That may be an error in the node's own words. */
export class UnexpectedResult extends MalformedAnswer {
  readonly quoted: string
  readonly shown: RpcFailure["shown"]

  constructor(problem: string, quoted: string, shown?: RpcFailure["shown"]) {
    super(`${problem} ${quoted}`)
    this.quoted = quoted
    this.shown = shown
  }
}

/** Reports a failed call to the runtime. */
export const unavailable = (cause: RpcFailure): Effect.Effect<never, SourceUnavailable> =>
  Effect.fail(new SourceUnavailable({ reason: cause.reason, cause }))

export const orUnavailable = <A>(read: Effect.Effect<A, RpcFailure | SourceError>): Effect.Effect<A, SourceError> =>
  Effect.catchTag(read, "RpcFailure", unavailable)

/** An error as a node returned it. `code` is null for a plain HTTP error. */
export interface NodeError {
  readonly status: number
  readonly code: number | null
  readonly message: string
  /** The method of the call, if the error is one of JSON-RPC. */
  readonly method?: string
}

/** What an error means. */
export interface Classified {
  readonly kind: FailureKind
  readonly hint?: RangeHint
  readonly lowest?: number
  readonly batchLimit?: number
}

/** The words by which the nodes and providers of any chain tell a cause. */
const ERROR_PATTERNS = {
  quota:
    /rate.?limit|rate exceeded|too many requests|quota|capacity|daily request|request limit|requests? per|compute units|credits|throttl|usage limit|call rate|exceeded .*(?:per second|per day|per month)/i,
  longQuota: /daily|monthly|per (?:day|month)/i,
  overload:
    /no backend is currently healthy|overload|temporar|unavailable|server (?:is )?busy|time.?d? ?out|try again|internal (?:server )?error/i,
  unsupported:
    /method .*(?:not (?:found|supported|available|allowed|exist)|does not exist|unsupported)|unsupported method/i,
  refusedHost: /invalid host specified|host not authorized/i,
  refusedKey: /unauthori[sz]ed|authenticat|forbidden|access denied|\bapi[ -]?key\b|project id/i,
}

/** Makes the test whether a failure has any of some signs. It reads only the node's words, never its name or our advice. */
export const saysOneOf =
  <Sign extends string>(table: Readonly<Record<Sign, RegExp>>) =>
  ({ said }: RpcFailure, ...signs: ReadonlyArray<Sign>): boolean =>
    said !== undefined && signs.some((sign) => table[sign].test(said.message))

const says = saysOneOf(ERROR_PATTERNS)

export const namesQuota = (message: string): boolean => ERROR_PATTERNS.quota.test(message)

/** What an error means on any chain, by its HTTP status, the codes of JSON-RPC and the words of providers. */
export const standardKind = ({ status, code, message }: NodeError): FailureKind => {
  if (status === 429) return "quota"
  if (code === -32601 || ERROR_PATTERNS.unsupported.test(message)) return "unsupported"
  if (code === -32700) return "malformed"
  if (namesQuota(message)) return "quota"
  if (status === 413) return "too-many"
  if (status >= 500 || ERROR_PATTERNS.overload.test(message)) return "overload"
  return "refused"
}

/** Whether the node said that it was asked for too much at once. */
export const isTooLarge = ({ kind }: RpcFailure): boolean => kind === "range" || kind === "too-many"

/** Whether a node that is down fails like this. Some nodes fail the same way when a request is too large. */
export const mayBeOutage = ({ kind }: RpcFailure): boolean =>
  kind === "unreachable" || kind === "overload" || kind === "malformed"

/** Whether an outage may be over in a moment: the node did not hang, blame the request, or ask for a wait. */
export const mayPassAtOnce = (failure: RpcFailure): boolean => {
  const { timedOut, status = 200, code, batchLimit, retryAfterMs } = failure
  const blamesRequest = (status >= 300 && status < 500) || code === INVALID_PARAMS || batchLimit !== undefined
  return mayBeOutage(failure) && !timedOut && !blamesRequest && retryAfterMs === undefined
}

/** Whether the response had this HTTP status, or quotes it, as a gateway does with that of its upstream. */
export const hasStatus = (failure: RpcFailure, status: number): boolean =>
  (failure.said ?? failure).status === status || failure.said?.message.includes(`HTTP ${status}`) === true

/** The remedy for a node that refuses the host name in its URL; undefined for any other failure. */
export const hostRemedyFor = (failure: RpcFailure): string | undefined =>
  says(failure, "refusedHost")
    ? "Allow the URL's host name with the node's --http.vhosts, or with --host-allowlist on Besu"
    : undefined

export const refusesKey = (failure: RpcFailure): boolean =>
  !says(failure, "refusedHost") && (hasStatus(failure, 401) || hasStatus(failure, 403) || says(failure, "refusedKey"))

export const INVALID_PARAMS = -32602

const SHORT_WAIT_MS = 2000

/** Whether a quota lasts too long to wait for it without reporting it. */
export const isLongQuota = (failure: RpcFailure): boolean =>
  (failure.retryAfterMs ?? 0) > SHORT_WAIT_MS || says(failure, "longQuota")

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
