/* Builds CEL text. */

/** A constant, a term that needs no parentheses inside `&&`, or a junction. */
export type Condition = boolean | string | { readonly operator: "&&" | "||"; readonly terms: ReadonlyArray<Condition> }

const junction = (operator: "&&" | "||", conditions: ReadonlyArray<Condition>): Condition => {
  const decisive = operator === "||"
  const flat = conditions.flatMap((one) => (typeof one === "object" && one.operator === operator ? one.terms : [one]))
  const terms = [...new Set(flat)].filter((term) => term !== !decisive)
  if (terms.includes(decisive)) return decisive
  return terms.length > 1 ? { operator, terms } : (terms[0] ?? !decisive)
}

export const all = (conditions: ReadonlyArray<Condition>): Condition => junction("&&", conditions)
export const any = (conditions: ReadonlyArray<Condition>): Condition => junction("||", conditions)

export const celOf = (condition: Condition): string =>
  typeof condition === "object"
    ? condition.terms
        .map((term) => (typeof term === "object" ? `(${celOf(term)})` : term))
        .join(` ${condition.operator} `)
    : String(condition)

/** Matches the start of a comparison of a field with a literal. */
const EQUALITY = /^([\w.]+(?:\(\))?) == (?=(?:[-\w]+|'[^'\\]*')$)/

export const not = (condition: Condition): Condition => {
  if (typeof condition === "boolean") return !condition
  const cel = celOf(condition)
  return EQUALITY.test(cel) ? cel.replace(EQUALITY, "$1 != ") : `!(${cel})`
}

export const quote = (text: string): string =>
  `'${text.replaceAll(/['\\]/g, "\\$&").replaceAll(/[\p{Cc}\u2028\u2029]/gu, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`)}'`

const RESERVED =
  /^(?:as|break|const|continue|else|false|for|function|if|import|in|let|loop|namespace|null|package|prototype|return|true|var|void|while|__proto__)$/

export const member = (record: string, key: string): string =>
  /^[A-Za-z_]\w*$/.test(key) && !RESERVED.test(key) ? `${record}.${key}` : `${record}[${quote(key)}]`
