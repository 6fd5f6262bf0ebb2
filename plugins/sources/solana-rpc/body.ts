import { randomUUID } from "node:crypto"
import { Effect, Predicate } from "effect"
import { isTextTooDeep } from "../../../core/plugin/index.ts"
import { MAX_ANSWER_NESTING, parseJson } from "../../shared/json-rpc/body.ts"

/* Parses the bodies of a node's answers. */

/** Matches a list of balances in a body's text. It cannot match inside a string, where the quote would be escaped. */
const BALANCES = /(?:pre|post)Balances"\s*:\s*\[[\d,\s]*\]/g

const at = (value: unknown, key: string): unknown => (Predicate.isObject(value) ? value[key] : undefined)
const some = (list: unknown, test: (item: unknown) => boolean) => Array.isArray(list) && list.some(test)
const isRounded = (balance: unknown) => typeof balance === "number" && balance > Number.MAX_SAFE_INTEGER

const hasRoundedBalance = (transaction: unknown): boolean =>
  ["preBalances", "postBalances"].some((key) => some(at(at(transaction, "meta"), key), isRounded))

const quoteLongBalances = (text: string) => text.replace(BALANCES, (list) => list.replace(/\d{16,}/g, '"$&"'))

/** Parses a body again, with long balances as strings, if one is above 2^53. A reviver would take six times as long. */
export const parseExactly = (text: string): unknown => {
  const body = parseJson(text)
  return some(at(at(body, "result"), "transactions"), hasRoundedBalance) ? parseJson(quoteLongBalances(text)) : body
}

/** Parses one transaction of a block, and drops the large parts that `readBlock` ignores. Undefined if it cannot. */
const parseTransaction = (text: string): unknown => {
  // The answer, its block and the list are the three levels around a transaction.
  if (isTextTooDeep(text, MAX_ANSWER_NESTING - 3)) return undefined
  try {
    const transaction: unknown = JSON.parse(text)
    if (hasRoundedBalance(transaction)) return JSON.parse(quoteLongBalances(text))
    const meta = at(transaction, "meta")
    if (!Predicate.isObject(meta)) return transaction
    if (meta["err"] != null) return { meta: { err: meta["err"] } }
    meta["logMessages"] = meta["innerInstructions"] = null
    return transaction
  } catch {
    return undefined
  }
}

/** How many transactions are parsed between two yields. That takes about 5 ms. */
const TRANSACTIONS_PER_TURN = 100

const LIST = '"transactions":['

/** Replaces the transactions that are cut out of a body. It is random, so no node can send it. */
const PLACEHOLDER = randomUUID()

/**
 * Parses a block one transaction at a time, so that most of it is garbage before a collection has to copy it. The body
 * is cut wherever an object starts like the first transaction. The cuts are right if every piece is JSON and the
 * placeholder opens the block's list in the remainder. Returns undefined otherwise.
 */
const parseByTransaction = Effect.fnUntraced(function* (body: Buffer): Effect.fn.Return<unknown> {
  const start = body.indexOf(LIST) + LIST.length
  const opening = /^\{"\w+":/.exec(body.toString("latin1", start, start + 32))?.[0]
  if (start < LIST.length || opening === undefined) return undefined
  const boundary = Buffer.from(`},${opening}`)
  const transactions: Array<unknown> = []
  let from = start
  for (let to: number; (to = body.indexOf(boundary, from) + 1) > 0; from = to + 1) {
    const transaction = parseTransaction(body.toString("latin1", from, to))
    if (transaction === undefined) return undefined
    if (transactions.push(transaction) % TRANSACTIONS_PER_TURN === 0) yield* Effect.yieldNow
  }
  const answer = parseExactly(`${body.toString("latin1", 0, start)}"${PLACEHOLDER}",${body.toString("latin1", from)}`)
  const block = at(answer, "result")
  const remaining = at(block, "transactions")
  if (!Predicate.isObject(block) || !Array.isArray(remaining) || remaining[0] !== PLACEHOLDER) return undefined
  block["transactions"] = transactions.concat(remaining.slice(1))
  return answer
})

const LONGEST_ERROR = 64 * 1024

/**
 * Parses a response body. A long one is read as Latin-1, because one other character in a program's log would double
 * the cost of a block. All that is read of a block is ASCII.
 */
export const parseBody = (body: Buffer): Effect.Effect<unknown> =>
  body.length > LONGEST_ERROR
    ? Effect.map(parseByTransaction(body), (answer) => answer ?? parseExactly(body.toString("latin1")))
    : Effect.sync(() => parseExactly(body.toString("utf8")))
