import { isNumericText, TESTS } from "./compare.ts"
import { Exact } from "./exact.ts"
import { NUMBER_FILTERS, ORDER_FILTERS } from "./number-filters.ts"
import { TEXT_FILTERS } from "./text-filters.ts"

/** A rewritten expression, and what its source shows about its value. */
export interface Expression {
  readonly code: string
  /** The type of the value, if it is known. A `sequence` is a list, or text that is not an amount. */
  readonly type?: "number" | "sequence" | undefined
  /** The code to use under `tojson`, if it differs. */
  readonly json?: string | undefined
  /** The same expression for printing, which fails if a field in it does not exist. */
  readonly checked?: Expression | undefined
  /** For a variable that is set only once: the field that it stands for. */
  readonly path?: string | undefined
  /** The arguments of a `namespace`, each as `name=value`. */
  readonly fields?: ReadonlyArray<Expression> | undefined
  /** The template's own text that the value may contain. */
  readonly own: string
}

/** The text of a block, as the start of a chain of filters. It may hold punctuation. */
export const BLOCK: Expression = { code: "string()", own: "," }

export const ownOf = (parts: ReadonlyArray<Expression>): string =>
  [...new Set(parts.map(({ own }) => own).join(""))].join("")
export const codeOf = (parts: ReadonlyArray<Expression>): string => parts.map(({ code }) => code).join(", ")

/** The code of an expression under `tojson`. A number stays a number there, even if it is too large for the engine. */
export const jsonOf = ({ code, type, json }: Expression): string =>
  json ?? (type === "number" ? `(${code})|tojson|__number` : code)

/** The content of a simple string literal. */
export const literalOf = (expression: Expression | undefined): string | undefined =>
  /^(["'])([^"'\\]*)\1$/.exec(expression?.code ?? "")?.[2]

/** The filter that turns our results into values of the engine. See `Numbers` in engine.ts. */
const CONVERT = "map(__conversion())"

const SEQUENCE_FILTERS = new Set([
  "string",
  "join",
  "list",
  "split",
  "truncate",
  "upper",
  "lower",
  "title",
  "capitalize",
])
/** The filters after which an amount is still an amount. */
const KEEPING_FILTERS = new Set(["replace", "trim", "e", "escape", "safe"])

export const numberLiteral = (token: string): Expression => {
  const text = token.replaceAll("_", "")
  const digits = /^0[box]/i.test(text) ? `${BigInt(text)}` : text
  const exact = Exact.parse(digits)
  const fits =
    exact === null ||
    (exact.isFloat ? Exact.parse(`${Number(digits)}`)?.compare(exact) === 0 : Number.isSafeInteger(Number(digits)))
  const code = fits ? token : `(${filter({ code: `"${digits}"`, own: "" }, exact.isFloat ? "float" : "int", []).code})`
  return { code, type: "number", own: "" }
}

export const arithmetic = (operator: string, a: Expression, b: Expression): Expression => {
  const own = ownOf([a, b])
  const isSequence = a.type === "sequence" || b.type === "sequence"
  if (operator === "~" || (isSequence && (operator === "+" || operator === "*"))) {
    return { code: `${a.code} ${operator} ${b.code}`, type: "sequence", own }
  }
  const numbers = [a, b].filter(({ type }) => type === "number").length
  const isNumber = numbers >= (operator === "*" ? 2 : operator === "+" ? 1 : 0)
  const code = `[${a.code}, ${b.code}]|tojson|__operate("${operator}")|${CONVERT}|first`
  return { code, type: isNumber ? "number" : undefined, own }
}

/** Whether an expression is `none`, or literal text that equals no amount and has no stand-ins. */
const isPlainConstant = (expression: Expression): boolean => {
  const text = literalOf(expression)
  return text === undefined ? /^none$/i.test(expression.code) : !isNumericText(text)
}

export const comparison = (operator: string, a: Expression, b: Expression): Expression => {
  if ((operator === "==" || operator === "!=") && [a, b].some(isPlainConstant)) {
    return { code: `${a.code} ${operator} ${b.code}`, own: "" }
  }
  const test = TESTS.find(([names]) => names.includes(operator))?.[0][0] ?? operator
  return { code: `((${a.code}) is ${test}(${b.code}))`, own: "" }
}

export const filter = (value: Expression, name: string, args: ReadonlyArray<Expression>): Expression => {
  const call = `${name}(${codeOf(args)})`
  // The quotes that `replace` removes or escapes do not end a string.
  const own = ownOf(name === "replace" || name === "trim" || name === "split" ? [value] : [value, ...args])
  const callback = (to: string) => `${value.code}|tojson|${to}("${name}", ${codeOf(args)})`
  if (name === "tojson") return { code: `${jsonOf(value)}|${call}|__json|safe`, type: "sequence", own: "" }
  if (Object.hasOwn(NUMBER_FILTERS, name)) {
    return { code: `${callback("__apply")}|${CONVERT}|first`, type: "number", own: "" }
  }
  if (ORDER_FILTERS.has(name)) {
    const exact = `${callback("__apply")}|${CONVERT}${name.endsWith("sort") ? "" : "|first"}`
    if (value.code.startsWith(BLOCK.code)) return { code: exact, own }
    // The built-in filter is preferred, because it returns the items themselves instead of copies.
    return { code: `(${exact} if ${callback("__orders_amounts")} else ${value.code}|${call})`, own }
  }
  const mapped = name === "map" ? (literalOf(args[0]) ?? "") : ""
  if (Object.hasOwn(NUMBER_FILTERS, mapped) || ORDER_FILTERS.has(mapped)) {
    return { code: `${value.code}|list|tojson|__each(${codeOf(args)})|${CONVERT}`, type: "sequence", own }
  }
  const input = Object.hasOwn(TEXT_FILTERS, name) ? `${value.code}|string` : value.code
  const isSequence = SEQUENCE_FILTERS.has(name) || (KEEPING_FILTERS.has(name) && value.type === "sequence")
  return { code: `${input}|${call}`, type: isSequence ? "sequence" : undefined, own }
}
