import { saysOneOf } from "../../../shared/json-rpc/index.ts"

/**
 * The words by which EVM nodes tell why they refuse a call. A message can have several signs. Which one counts depends
 * on the call, so the readers of logs, state and traces each weigh them.
 */
export const ERROR_PATTERNS = {
  // What the node lacks.
  /** The node may lack the block or its data. This is enough to ask another node, whatever the call was. */
  missing:
    /unknown block|header not found|block not found|missing trie node|height is not available|(?:history|state|block|data) (?:has been |is )?pruned|pruned (?:history|data|block)|(?:beyond|ahead of|after|greater than) (?:the )?(?:current )?(?:head|last(?: accepted)? block|latest block)|block is out of range|latest block number is|block with such an id doesn't exist|archive requests/i,
  /** The node has deleted the history of old blocks, in the words of Erigon, reth's storage and Nethermind. */
  expired:
    /not available due to pruning|data before txNum=\d+ (?:is )?not available|history (?:has |is )?expired|\breceipts? not available/i,
  /** The state of an old block is gone. */
  pruned:
    /missing trie node|historical state|prun(?:ed|ing)|archive|too old|history (?:has |is )?expired|data before txNum|no state|state\b.{0,200}\b(?:unavailable|not available|not found|discarded)|insufficient changesets|state recreation/i,
  /** The words that mean `pruned` for a read of state, but are too vague to give up a trace. */
  noVersion: /prun|archiv|historical|version does not exist|blockoutofrange/i,
  noHeight: /height is not available/i,
  noBlock: /(?:block|header|resource|hash).*not (?:be )?found|not (?:currently )?canonical/i,
  /**
   * The node reads state only at its head. java-tron refuses a block number in these words, and answers for a block
   * hash from its head.
   */
  onlyHead: /(?:only|just) support.*latest|only.*latest.*support/i,

  // Its limits.
  tooManyLogs:
    /query returned more than|logs matched by query exceeds|exceeds? max(?:imum)? results|response size|response (?:is )?too (?:big|large)|response exceeds|query timeout exceeded|reduce (?:your|the) block range|too many (?:results|logs)|result set (?:is )?too large/i,
  tooLarge: /too (?:big|large)/i,
  overGasOrSize: /more gas than|gas required exceeds|size (?:limit )?exceeded|oversized/i,
  executionTimeout: /execution timeout/i,
  timedOut: /time.?d? ?out/i,

  // What it does not accept.
  /** Base's public node refuses all logs like this. Other nodes mean a real rate limit by the same words. */
  noLogs: /^request limit reached$/i,
  notSupported:
    /not (?:supported|whitelisted|allowed|permitted|enabled|implemented)|unsupported|only supports|disabled|restricted|unknown (?:method|tracer)|tracer (?:not found|is not defined)|\b(?:plans?|(?:free)?tier|paid)\b/i,
  /** The node does not support the type of one transaction. */
  unknownType: /(?<!tracer? )\btype (?:\w+ )?(?:is )?not supported|unsupported (?:transaction|tx) type/i,
  invalidArgument: /invalid (?:argument|param)|unmarshal/i,
  badTimeout: /^(?=.*\btimeout\b).*(?:unknown|unexpected|unrecogni|invalid|allowed|support|maximum)/is,

  // What the error is about.
  aboutOption: /option|param|argument|field/i,
  aboutOverride: /override/i,
  aboutExecution: /execution|revert|\bgas\b/i,
  internal: /internal (?:server )?error/i,
  temporary: /temporar/i,
}

export const says = saysOneOf(ERROR_PATTERNS)

/** The pattern of a number in a message, such as "10,000", as a capture group. */
export const NUMBER = String.raw`(\d[\d,_]*)`

/** Messages about a fixed range limit. The capture group, if any, is the limit. */
export const RANGE_LIMITS: ReadonlyArray<RegExp> = [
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
