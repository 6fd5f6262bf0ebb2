/* Reduces an expression to what it computes, so that two spellings of it can be compared. */
import { type EventShape, fieldTypeAt } from "../../model/fields.ts"
import { pathOf } from "./access.ts"
import { isNode } from "./outline.ts"
import { type Node, parse } from "./syntax.ts"

const LOGICAL: ReadonlySet<string> = new Set(["&&", "||", "!_", "?:"])
const EQUALITIES: ReadonlySet<string> = new Set(["==", "!=", "in"])

/** A syntax tree without its positions. `text` converts the string literals that it is, or that it lists. */
const treeOf = (part: unknown, text?: (literal: string) => string): unknown => {
  if (Array.isArray(part)) return part.map((item) => treeOf(item, text))
  if (!isNode(part)) return part
  if (part.op === "value" && typeof part.args === "string") return [part.op, text?.(part.args) ?? part.args]
  return [part.op, treeOf(part.args, part.op === "list" ? text : undefined)]
}

/** It looks for addresses only outside of macros, because a macro's variable can hide a field. */
const conditionOf = (node: Node, shape: EventShape): unknown => {
  if (!LOGICAL.has(node.op) && !EQUALITIES.has(node.op)) return treeOf(node)
  const operands = [node.args].flat() as ReadonlyArray<Node>
  if (LOGICAL.has(node.op)) return [node.op, operands.map((operand) => conditionOf(operand, shape))]
  const isAddress = (operand: Node) => fieldTypeAt(shape.fields, pathOf(operand)?.split(".") ?? [])?.kind === "address"
  const asAddress = (literal: string) => shape.address.parse(literal) ?? literal
  return [node.op, treeOf(operands, operands.some(isAddress) ? asAddress : undefined)]
}

/**
 * A value that is deeply equal for expressions that differ only in spaces, comments, quotes, needless parentheses, or the
 * spelling of an address that a field is compared with.
 */
export const canonicalExpression = (source: string, shape: EventShape): unknown => {
  const root = parse(source, { name: "the expression", instead: "leave it out" })
  return "problem" in root ? source : conditionOf(root, shape)
}
