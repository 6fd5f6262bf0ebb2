import { restore } from "./marks.ts"

/** Splits where the restored text has a separator, and keeps the stand-ins in the parts. */
const splitAt = (text: string, separator: string, limit = -1): ReadonlyArray<string> => {
  const parts: Array<string> = []
  let from = 0
  for (const { 0: found, index } of restore(text).matchAll(new RegExp(separator, "gu"))) {
    if (parts.length === limit) break
    parts.push(text.slice(from, index))
    from = index + found.length
  }
  return [...parts, text.slice(from)]
}

const literal = (text: unknown): string => RegExp.escape(restore(String(text)))

const trim = (text: string, characters?: string): string => {
  const keeps = (char: string) =>
    characters === undefined ? /\P{White_Space}/u.test(restore(char)) : !characters.includes(restore(char))
  const all = Array.from(text)
  return all.slice(all.findIndex(keeps), all.findLastIndex(keeps) + 1).join("")
}

const ENTITIES: Readonly<Record<string, string>> = {
  "<": "&lt;",
  ">": "&gt;",
  "&": "&amp;",
  '"': "&quot;",
  "'": "&#x27;",
  "/": "&#x2f;",
}

const escape = (text: string): string => Array.from(text, (char) => ENTITIES[restore(char)] ?? char).join("")

/** The built-in filters that look for quotes or line breaks, for text in which those are stand-ins. */
export const TEXT_FILTERS: Readonly<Record<string, (text: string, ...rest: Array<never>) => unknown>> = {
  replace: (text, from: unknown, to: unknown) => splitAt(text, literal(from)).join(String(to ?? "")),
  split: (text, separator?: string, limit: number | bigint = -1) =>
    separator === undefined
      ? splitAt(trim(text), "\\s+", Number(limit)).filter((part) => part !== "")
      : splitAt(text, literal(separator), Number(limit)),
  lines: (text) => splitAt(text, "\\r?\\n").filter((line, index, all) => line !== "" || index < all.length - 1),
  trim,
  escape,
  e: escape,
}
