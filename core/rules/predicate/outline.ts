/* Reads from a predicate's syntax which fields it looks at, for warnings. Unlike a search of its text, it skips comments. */
import { Predicate } from "effect"
import { pathOf } from "./access.ts"
import { isSharedList, onlyExcludes } from "./shared-lists.ts"
import { type Node, parse } from "./syntax.ts"

/** What a predicate mentions. Fields are paths such as `payment.amount`. */
export interface PredicateOutline {
  readonly fields: ReadonlySet<string>
  /** The fields of each condition that its outermost `&&` operators join. Without those, it is one condition. */
  readonly conditions: ReadonlyArray<ReadonlySet<string>>
  /** Its string literals. */
  readonly strings: ReadonlyArray<string>
  /** The comparisons other than those with 0, each with its text without spaces and the fields that it reads. */
  readonly comparisons: ReadonlyArray<{
    readonly text: string
    readonly fields: ReadonlySet<string>
  }>
  /** The tests such as `args.to in list('customers')` that let events pass. Those that only exclude are left out. */
  readonly allowLists: ReadonlyArray<{ readonly field: string; readonly list: string }>
}

const COMPARISONS: ReadonlySet<string> = new Set(["==", "!=", "in", "<", "<=", ">", ">="])

export const isNode = (value: unknown): value is Node => Predicate.hasProperty(value, "op")

const operandsOf = (node: Node): ReadonlyArray<Node> => {
  const args: ReadonlyArray<unknown> = [node.args]
  return args.flat(2).filter(isNode)
}

/** A node and all nodes inside it. */
const nodesIn = (root: Node): ReadonlyArray<Node> => {
  const nodes = [root]
  for (const node of nodes) nodes.push(...operandsOf(node))
  return nodes
}

const fieldsIn = (root: Node): ReadonlySet<string> => new Set(nodesIn(root).flatMap((node) => pathOf(node) ?? []))

const conditionsOf = (node: Node): ReadonlyArray<Node> => (node.op === "&&" ? node.args.flatMap(conditionsOf) : [node])

const isZero = (node: Node): boolean => node.op === "value" && node.args === 0n

const stringOf = (node: Node | undefined): string | null =>
  node?.op === "value" && typeof node.args === "string" ? node.args : null

const allowListOf = (root: Node, node: Node): PredicateOutline["allowLists"] => {
  if (node.op !== "in" || !isSharedList(node.args[1]) || onlyExcludes(root, node)) return []
  const field = pathOf(node.args[0])
  const list = stringOf(operandsOf(node.args[1])[0])
  return field === null || list === null ? [] : [{ field, list }]
}

const EMPTY_OUTLINE: PredicateOutline = {
  fields: new Set(),
  conditions: [],
  strings: [],
  comparisons: [],
  allowLists: [],
}

/** Outlines a predicate. The outline is empty if there is none, or if its syntax is wrong. */
export const outlinePredicate = (source: string | null): PredicateOutline => {
  if (source === null) return EMPTY_OUTLINE
  const root = parse(source, { name: "the predicate", instead: "leave it out" })
  if ("problem" in root) return EMPTY_OUTLINE
  const nodes = nodesIn(root)
  const comparisons = nodes.filter((node) => COMPARISONS.has(node.op) && !operandsOf(node).some(isZero))
  return {
    fields: fieldsIn(root),
    conditions: conditionsOf(root).map(fieldsIn),
    strings: nodes.flatMap((node) => stringOf(node) ?? []),
    comparisons: comparisons.map((node) => ({
      text: source.slice(node.start, node.end).replaceAll(/\s/g, ""),
      fields: fieldsIn(node),
    })),
    allowLists: nodes.flatMap((node) => allowListOf(root, node)),
  }
}
