import { type ASTNode, Environment, ParseError } from "@marcbachmann/cel-js"
import { shortened } from "../../base/text.ts"
import type { Problem } from "../../model/problem.ts"
import { MAX_LIST, MAX_NESTING, MAX_NODES, MAX_SOURCE } from "./limits.ts"
import type { Purpose } from "./types.ts"

/** A node of a parsed expression; `op` says what `args` holds, `pos` is where messages point. */
export type Node = ASTNode
export type NodeOf<Op extends Node["op"]> = Extract<Node, { readonly op: Op }>

const environment = new Environment({
  limits: { maxAstNodes: MAX_NODES, maxDepth: MAX_NESTING, maxListElements: MAX_LIST, maxMapEntries: MAX_LIST },
})

const HINTS: ReadonlyArray<readonly [RegExp, string]> = [
  [/maxAstNodes/, `it has more than ${MAX_NODES} parts`],
  [/maxDepth/, `it is nested deeper than ${MAX_NESTING} levels`],
  [/maxListElements|maxMapEntries/, `a list has more than ${MAX_LIST} elements`],
  [/maxCallArguments/, "a call has too many arguments"],
  [/character: =$/, "'=' is not an operator; equality is written =="],
  [/character: &$/, "'&' is not an operator; 'and' is written &&"],
  [/character: \|$/, "'|' is not an operator; 'or' is written ||"],
  [/^Expected IDENTIFIER, got IN$/, 'a field name is expected; a field named like a keyword is written args["in"]'],
]

const explain = (summary: string, name: string): string => {
  const hint = HINTS.find(([pattern]) => pattern.test(summary))
  if (hint !== undefined) return hint[1]
  return `the syntax is wrong: ${summary.replaceAll("EOF", `the end of ${name}`)}`
}

/** An offset as `line 1, column 12`, with both counted from 1. */
const position = (source: string, offset: number): string => {
  const before = source.slice(0, offset)
  const line = before.split("\n").length
  return `line ${line}, column ${offset - before.lastIndexOf("\n")}`
}

/** A node's line and column, for messages. */
export const positionOf = (node: Node): string => position(node.input, node.pos)

/** A part of the source, in UTF-16 code units. `pos` is where its message points. */
export type Span = Pick<Node, "pos" | "start" | "end">

/** The name of the field or function in a node, or else the whole node. */
export const nameIn = (node: Node): Span => {
  const { pos, start, end } = node
  const between = (from: number, to: number) => ({ pos, start: from, end: to })
  switch (node.op) {
    case ".":
      return between(end - node.args[1].length, end)
    case "[]":
      return between(node.args[1].start, node.args[1].end)
    case "call":
      return between(start, start + node.args[0].length)
    case "rcall": {
      const [name, receiver] = node.args
      const from = receiver.end + DOT_AFTER_RECEIVER.exec(node.input.slice(receiver.end))![0].length
      return between(from, from + name.length)
    }
    default:
      return node
  }
}

const DOT_AFTER_RECEIVER = /^(?:[\s).]|\/\/.*)*/

/** A problem at a place in the source. */
export const problemAt = (source: string, { pos, start, end }: Span, message: string): Problem => ({
  path: "",
  message: `${position(source, pos)}: ${message}`,
  start,
  end,
})

/** Where the token at which the parser stopped ends. The parser may report a part of it, or half a character. */
const endOfToken = (source: string, start: number, reported = start): number => {
  const [word = ""] = /^(?:[\p{L}\p{M}\p{N}_]+|\S)/u.exec(source.slice(start)) ?? []
  return Math.min(source.length, Math.max(reported, start + word.length))
}

const EXCERPT = 60

/** The part of the source that a node was parsed from, shortened. */
export const excerpt = (node: Node): string =>
  shortened(node.input.slice(node.start, node.end).replaceAll(/\s+/g, " "), EXCERPT)

const STRINGS_AND_COMMENTS = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\/\/.*/g

/** The most digits of a power that a message spells out. A longer one is beyond the integers of a predicate. */
const MAX_DIGITS = 154

const power = (text: string): string => {
  const [, base, exponent] = /^(\d{1,20})\W+(\d{1,3})$/.exec(text) ?? []
  const digits = base === undefined ? "" : `${BigInt(base) ** BigInt(exponent!)}`
  return digits === "" || digits.length > MAX_DIGITS
    ? "there is no power operator; multiply, or write all the digits"
    : `there is no power operator; ${text} is written ${digits}`
}

const UNITS: Readonly<Record<string, number>> = { wei: 0, gwei: 9, ether: 18 }

/** `1.5 ether` or `1.5 * 10**18` as one integer, because CEL does not multiply a double by an integer. */
const scaled = (text: string): string => {
  const [, whole, fraction = "", unit = ""] = /^(\d+)(?:\.(\d+))?.*?(\w+)$/s.exec(text)!
  const decimals = UNITS[unit] ?? Number(unit)
  return fraction.length > decimals
    ? `${text} has too many decimals; write a whole number of the smallest unit`
    : `${text} is written ${BigInt(whole + fraction.padEnd(decimals, "0"))}`
}

/** Patterns of other languages' syntax, each with its advice. A match inside an earlier one is not reported. */
const FORMS: ReadonlyArray<readonly [RegExp, (text: string) => string]> = [
  [/(?<![\w.])\d+(?:(?:\.\d+)?\s+(?:wei|gwei|ether)|\.\d+\s*\*\s*10\s*(?:\*\*|\^)\s*\d{1,2})(?![\w.])/g, scaled],
  [/(?<=[<>=*]\s*)\d{1,3}(?:,\d{3})+\b|\b\d+n\b/g, (text) => `${text} is written ${text.replace(/\D/g, "")}`],
  [
    /\b(?:0x[\da-f]+(?:_[\da-f]+)+|\d[\d.]*(?:_[\d.]+)+)\s*/gi,
    (text) => `${text} is written ${text.replaceAll("_", "")}`,
  ],
  [/(?:\b[\w.]+\s*)?(?:\*\*|\^)\s*[\w.]*/g, power],
  [/(?<!\.)\band\b/gi, (text) => `'${text}' is written &&`],
  [/(?<!\.)\bor\b/gi, (text) => `'${text}' is written ||`],
  [/(?<!\.)\bnot\s+in\b/gi, (text) => `'x ${text} list' is written !(x in list)`],
  [/(?<!\.)\bnot\b(?!\s+in\b)\s*/gi, (text) => `'${text}' is written !, as in !(a == b)`],
]

/** Finds what Python, Solidity or SQL would accept but CEL does not, and says how CEL writes it. */
const foreignSyntax = (
  source: string,
): ReadonlyArray<{ readonly start: number; readonly end: number; readonly message: string }> => {
  const code = source.replace(STRINGS_AND_COMMENTS, (text) => '"'.repeat(text.length))
  return FORMS.flatMap(([pattern, explain]) =>
    Array.from(code.matchAll(pattern), ({ 0: text, index }) => ({
      start: index,
      end: index + text.length,
      message: explain(text.trim()),
    })),
  )
    .filter(
      ({ start, end }, index, all) => !all.slice(0, index).some((other) => other.start <= start && end <= other.end),
    )
    .toSorted((a, b) => a.start - b.start)
}

/** Parses an expression without type-checking it. */
export const parse = (
  source: string,
  { name, instead }: Pick<Purpose, "name" | "instead">,
): Node | { readonly problem: Problem } => {
  if (source.length > MAX_SOURCE) {
    const message = `${name} has ${source.length} characters; at most ${MAX_SOURCE} are accepted`
    return { problem: { path: "", message } }
  }
  if (source.trim() === "") return { problem: { path: "", message: `${name} is empty; ${instead}` } }
  try {
    return environment.parse(source).ast
  } catch (error) {
    if (!(error instanceof ParseError)) throw error
    const offset = error.range?.start ?? 0
    const foreign = foreignSyntax(source)
    // The parser stops at the first mistake, which may be of another kind.
    const isExplained = foreign.some(({ start, end }) => start <= offset && offset <= end)
    const own = {
      start: offset,
      end: endOfToken(source, offset, error.range?.end),
      message: explain(error.summary, name),
    }
    const all = isExplained ? foreign : [own, ...foreign]
    const messages = all.map(({ start, message }) => `${position(source, start)}: ${message}`)
    const { start, end } = all[0]!
    return {
      problem: {
        path: "",
        message: messages.join("; "),
        start,
        end: start + source.slice(start, end).trimEnd().length,
      },
    }
  }
}
