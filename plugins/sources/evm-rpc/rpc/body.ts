import { randomUUID } from "node:crypto"
import { Predicate } from "effect"
import { parseJson } from "../../../shared/json-rpc/index.ts"

/** Bytes of a long list that are parsed at once. This is below V8's threshold for large objects. */
const PIECE = 32 * 1024

/** The start of a non-empty `eth_getLogs` result. */
const LIST = Buffer.from('"result":[{')

/** Replaces the list that is cut out of the body. It is random, so no node can send it. */
const PLACEHOLDER = randomUUID()

/** A transaction's value as a number that `JSON.parse` may round. It is read as a string instead. */
const LONG_VALUE = /"value":\s*(\d{16,})(?=\s*[,}])/g

/**
 * Parses a response body like `JSON.parse`; undefined if it is not JSON. A long list of objects is parsed in pieces,
 * because a string of several megabytes triggers garbage collection.
 */
export const parseBody = (body: Buffer): unknown =>
  (body.length > 2 * PIECE ? parseInPieces(body) : undefined) ?? parseExactly(body.toString("utf8"))

/**
 * Parses JSON without rounding the values of transactions. Searching every text for long values would slow down
 * catching up, so only one that has some is parsed again.
 */
const parseExactly = (text: string): unknown => {
  const parsed = parseJson(text)
  return hasRoundedValue(parsed) ? parseJson(text.replace(LONG_VALUE, '"value":"$1"')) : parsed
}

const hasRoundedValue = (parsed: unknown): boolean => {
  const items = [parsed]
  for (const item of items) {
    if (Array.isArray(item)) for (const one of item) items.push(one)
    else if (Predicate.isObject(item)) {
      if (typeof item["value"] === "number" && item["value"] > Number.MAX_SAFE_INTEGER) return true
      items.push(item["result"] ?? item["transactions"] ?? item["calls"])
    }
  }
  return false
}

/**
 * Cuts the body at the apparent end of a list and between its objects. The cuts are valid if every piece parses as a
 * list and the placeholder is a `result` in the remainder. Returns undefined otherwise.
 */
const parseInPieces = (body: Buffer): unknown => {
  const found = body.indexOf(LIST)
  if (found === -1) return undefined
  const start = found + LIST.length - 2
  const end = body.indexOf("}]", start) + 2
  if (end < start) return undefined
  const list = parseList(body, start + 1, end - 1)
  if (list === undefined) return undefined
  const rest = parseJson(`${body.toString("utf8", 0, start)}"${PLACEHOLDER}"${body.toString("utf8", end)}`)
  const answers: ReadonlyArray<unknown> = Array.isArray(rest) ? rest : [rest]
  const answer = answers.find(lacksResult)
  if (answer === undefined) return undefined
  answer.result = list
  return rest
}

const lacksResult = (answer: unknown): answer is { result: unknown } =>
  typeof answer === "object" && answer !== null && "result" in answer && answer.result === PLACEHOLDER

/** A part of the body as the text of a list. Adding the brackets to a string would copy it once more. */
const inBrackets = (body: Buffer, from: number, to: number): string => {
  const before = body[from - 1]!
  const after = body[to]!
  body.write("[", from - 1)
  body.write("]", to)
  const text = body.toString("utf8", from - 1, to + 1)
  body[from - 1] = before
  body[to] = after
  return text
}

/** The items of a list between its brackets. */
const parseList = (body: Buffer, start: number, end: number): ReadonlyArray<unknown> | undefined => {
  const items: Array<unknown> = []
  for (let at = start; at < end;) {
    const cut = body.indexOf("},", at + PIECE)
    const to = cut === -1 || cut >= end ? end : cut + 1
    const piece = parseJson(inBrackets(body, at, to))
    if (!Array.isArray(piece)) return undefined
    for (const item of piece) items.push(item)
    at = to + 1
  }
  return items
}
