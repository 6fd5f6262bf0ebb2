import { INVISIBLE } from "./cells.ts"
import { NOT_UTF8, Reading, type Steps } from "./reading.ts"

/** How a JSON text starts. A value such as `[draft]` or `{a}` does not match. */
const START = /^\s*(?:\[\s*(?:["'[\]{\d\r\n-]|$)|\{\s*(?:["}\r\n]|$))/

/** One item of an array in JSON, JavaScript or Python. `JSON.parse` would round long numbers, and tell no lines. */
const ITEM =
  /(\s*)(?:("(?:[^"\\\p{Cc}]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*")|'([^'\\\r\n]*)'|(0[xX][\da-fA-F]+|-?\d+))(\s*)(?:,|(?=\]))/guy

const TOKEN_LIST =
  "is a token list, whose tokens may be on several chains; extract the addresses of one, as with jq '[.tokens[] | select(.chainId == 1) | .address]'"
const OTHER = "is JSON, but not one complete array of texts or integers; keep only such an array, or one value per line"

/** Removes invisible characters, the lines of comments, and the fences of Markdown. */
const bare = (text: string): string => text.replaceAll(INVISIBLE, "").replaceAll(/^[ \t]*(?:#|\/\/|```).*/gm, "")

export const isJson = (text: string): boolean => START.test(bare(text.slice(0, 10_000)))

const breaksIn = (space: string): number => space.match(/\r*\n|\r/g)?.length ?? 0

/** Reads a JSON array of values. For other JSON, it returns what that is and what to do. */
export function* readJson(written: string): Steps<Reading | string> {
  const text = bare(written)
  const opening = /^\s*\[/.exec(text)?.[0]
  if (opening === undefined) return /"tokens"\s*:\s*\[/.test(text) ? TOKEN_LIST : OTHER
  const reading = new Reading()
  let end = opening.length
  let line = 1 + breaksIn(opening)
  const items = new RegExp(ITEM)
  items.lastIndex = end
  for (const [item, before = "", quoted, plain, number, after = ""] of text.matchAll(items)) {
    yield
    const value: string = (quoted === undefined ? (plain ?? number) : JSON.parse(quoted)).trim()
    line += breaksIn(before)
    if (value === "") reading.addGap(line, "has an empty text")
    else if (value.includes("\uFFFD")) reading.errors.add(line, NOT_UTF8)
    else reading.addValue(line, value)
    line += breaksIn(after)
    end += item.length
  }
  const rest = text.slice(end)
  return rest.trim() === "]" ? reading : `${OTHER} (line ${line + breaksIn(/^\s*/.exec(rest)![0])})`
}
