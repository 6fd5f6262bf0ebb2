import { type ASTNode, Environment, ParseError } from "@marcbachmann/cel-js"
import type { Problem } from "../model/problem.ts"
import { foreignSyntax } from "./foreign-syntax.ts"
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

/** `line 1, column 12`, both counted from 1. */
const position = (source: string, offset: number): string => {
  const before = source.slice(0, offset)
  const line = before.split("\n").length
  return `line ${line}, column ${offset - before.lastIndexOf("\n")}`
}

/** A node's line and column, for messages. */
export const positionOf = (node: Node): string => position(node.input, node.pos)

/** A problem at a place in the source. */
export const problemAt = (source: string, offset: number, message: string): Problem => ({
  path: "",
  message: `${position(source, offset)}: ${message}`,
})

const EXCERPT = 60

/** The part of the source that a node was parsed from, shortened. */
export const excerpt = (node: Node): string => {
  const text = node.input.slice(node.start, node.end).replaceAll(/\s+/g, " ")
  return text.length > EXCERPT ? `${text.slice(0, EXCERPT)}…` : text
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
    const own = isExplained ? [] : [{ start: offset, message: explain(error.summary, name) }]
    const messages = [...own, ...foreign].map(({ start, message }) => `${position(source, start)}: ${message}`)
    return { problem: { path: "", message: messages.join("; ") } }
  }
}
