/* The parts of a predicate with their values for one event. They are the compiled parts that decide it. */
import { defang, oneLine } from "../../base/defang.ts"
import { firstFew } from "../../base/text.ts"
import type { EventShape, Fields } from "../../model/fields.ts"
import { compileTree } from "./compile.ts"
import type { Expression } from "./expression.ts"
import { failureOf } from "./program.ts"
import { type Node, parse } from "./syntax.ts"
import type { CelType, Purpose } from "./types.ts"

/** A part of a predicate as it is written, and its value as text that is safe to show. Null if it fails. */
export interface Valued {
  readonly source: string
  readonly value: string | null
}

/** A condition that is not made of others. */
export interface Comparison extends Valued {
  /** The first few operands that are not literals, and the fields that they are computed from. */
  readonly operands: ReadonlyArray<Valued>
  readonly failure: string | null
}

const MAX_TEXT = 160
const MAX_ITEMS = 5

const conditionsOf = (node: Node): ReadonlyArray<Node> => {
  if (node.op === "!_") return conditionsOf(node.args)
  return node.op === "&&" || node.op === "||" || node.op === "?:" ? node.args.flatMap(conditionsOf) : [node]
}

const operandsOf = (node: Node): ReadonlyArray<Node> => {
  switch (node.op) {
    case "rcall":
      return [node.args[1], ...node.args[2]]
    case "in":
    case "==":
    case "!=":
    case "<":
    case "<=":
    case ">":
    case ">=":
      return node.args
    default:
      return []
  }
}

/** What arithmetic or a function computes with. The arguments of a macro have values only while it runs. */
const inputsOf = (node: Node): ReadonlyArray<Node> => {
  switch (node.op) {
    case "+":
    case "-":
    case "*":
    case "/":
    case "%":
      return node.args
    case "-_":
      return [node.args]
    case "call":
      return node.args[1]
    case "rcall":
      return [node.args[1]]
    default:
      return []
  }
}

/** An operand, and the fields that it is computed from. */
const partsOf = (node: Node): ReadonlyArray<Node> => [
  node,
  ...inputsOf(node)
    .flatMap(partsOf)
    .filter(({ op }) => op === "." || op === "id"),
]

/** The source text of a node. It adds the parentheses of the first and last operand, which the node's range omits. */
const sourceOf = ({ input, start, end }: Node): string => {
  const text = input.slice(start, end)
  let depth = 0
  let lowest = 0
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\/\/.*|[()]/g)) {
    if (token === "(") depth++
    else if (token === ")") lowest = Math.min(lowest, --depth)
  }
  return oneLine(`${"(".repeat(-lowest)}${text}${")".repeat(depth - lowest)}`, MAX_TEXT)
}

const textOf = (value: unknown, type: CelType, shape: EventShape): string => {
  if (type.kind === "list") {
    const items = (value as ReadonlyArray<unknown>).map((item, i) =>
      i < MAX_ITEMS ? textOf(item, type.items, shape) : "",
    )
    return `[${firstFew(items, MAX_ITEMS)}]`
  }
  if (type.kind === "record") return "{…}"
  if (type.kind === "string") return JSON.stringify(defang(String(value), MAX_TEXT))
  return defang(type.kind === "address" ? shape.address.format(String(value)) : String(value), MAX_TEXT)
}

/** Compiles a valid predicate. The result evaluates its first `limit` comparisons, also those that `&&` or `||` skip. */
export const compileComparisons = (source: string, shape: EventShape, purpose: Purpose) => {
  const root = parse(source, purpose) as Node
  const compiled = new Map<Node, Expression>()
  const program = compileTree(root, shape, purpose, (node, expression) => compiled.set(node, expression))
  const conditions = conditionsOf(root)

  const evaluate = (node: Node, fields: Fields) => {
    const { code, type } = compiled.get(node)!
    if ("budget" in program) program.budget.reset()
    try {
      return { source: sourceOf(node), value: textOf(code(fields), type, shape), failure: null }
    } catch (error) {
      return { source: sourceOf(node), value: null, failure: failureOf(error).message }
    }
  }
  const isShown = (node: Node) => compiled.has(node) && node.op !== "value" && node.op !== "list"

  return (fields: Fields, limit: number): { readonly first: ReadonlyArray<Comparison>; readonly count: number } => ({
    count: conditions.length,
    first: conditions.slice(0, limit).map((node) =>
      Object.assign(evaluate(node, fields), {
        operands: operandsOf(node)
          .flatMap(partsOf)
          .filter(isShown)
          .slice(0, MAX_ITEMS)
          .map((operand) => evaluate(operand, fields)),
      }),
    ),
  })
}
