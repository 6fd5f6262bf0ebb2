import type { EventShape } from "../../model/fields.ts"
import type { Problem } from "../../model/problem.ts"
import { commentsOf, hidesCondition } from "./comments.ts"
import { memberAccess, nameAccess, presence } from "./access.ts"
import { comparison, membership } from "./comparison.ts"
import { type Code, type Compiler, type Expression, type Scope, impossible } from "./expression.ts"
import { functionCall } from "./functions.ts"
import { Budget, MAX_TREE_DEPTH } from "./limits.ts"
import { comprehension, isComprehension, listLiteral } from "./lists.ts"
import { literal } from "./literals.ts"
import { arithmetic, choice, logic, negation, not } from "./operators.ts"
import { inSharedList, isSharedList, LIST_USAGE } from "./shared-lists.ts"
import { type Node, positionOf, problemAt, type Span } from "./syntax.ts"
import { type CelType, type Purpose, aTypeNamed } from "./types.ts"

/** A compiled expression. Reset `budget` before each run. */
export interface Program {
  readonly type: CelType
  readonly code: Code
  readonly budget: Budget
  readonly warnings: ReadonlyArray<string>
  readonly tolerated: ReadonlyArray<Problem>
}

const expressionOf = (compiler: Compiler, node: Node, scope: Scope, expected: CelType | undefined): Expression => {
  switch (node.op) {
    case "value":
      return literal(compiler, node, expected)
    case "id":
      return nameAccess(compiler, node, scope)
    case ".":
    case "[]":
      return memberAccess(compiler, node, scope)
    case "call":
      if (isSharedList(node)) return compiler.refuse(node, LIST_USAGE)
      return node.args[0] === "has"
        ? presence(compiler, node, node.args[1], scope)
        : functionCall(compiler, node, scope)
    case "rcall":
      return isComprehension(node.args[0]) ? comprehension(compiler, node, scope) : functionCall(compiler, node, scope)
    case "list":
      return listLiteral(compiler, node, scope, expected)
    case "?:":
      return choice(compiler, node, scope, expected)
    case "&&":
    case "||":
      return logic(compiler, node, scope)
    case "!_":
      return not(compiler, node, scope)
    case "-_":
      return negation(compiler, node, scope)
    case "+":
    case "-":
    case "*":
    case "/":
    case "%":
      return arithmetic(compiler, node, scope)
    case "in":
      return (isSharedList(node.args[1]) ? inSharedList : membership)(compiler, node, scope)
    case "==":
    case "!=":
    case "<":
    case "<=":
    case ">":
    case ">=":
      return comparison(compiler, node, scope)
    default:
      return compiler.refuse(node, "there are no maps and no optional access here")
  }
}

const HIDDEN = "this comment holds a condition, which is ignored; move the condition to a new line, or delete it"

/**
 * Type-checks a tree against an event's fields. Returns the code, or all problems in source order.
 *
 * @param onCompiled gets each part that can be evaluated by itself
 */
export const compileTree = (
  root: Node,
  shape: EventShape,
  { name, accepts, accepted, isPartial = false }: Purpose,
  onCompiled?: (node: Node, expression: Expression) => void,
): Program | { readonly problems: ReadonlyArray<Problem> } => {
  const found: Array<{ readonly at: Span; readonly message: string }> = []
  const tolerated: Array<Problem> = []
  const warnings = new Set<string>()
  for (const { offset, text } of commentsOf(root.input)) {
    if (!hidesCondition(text)) continue
    const problem = problemAt(root.input, { pos: offset, start: offset, end: offset + text.length }, HIDDEN)
    // If more lines follow, line breaks were kept, so the comment may be meant as it is.
    if (offset + text.length < root.input.trimEnd().length) warnings.add(problem.message)
    else tolerated.push(problem)
  }
  let nodes = 0
  let depth = 0
  let tooDeep = false
  const compiler: Compiler = {
    root,
    shape,
    isPartial,
    budget: new Budget(),
    nodes: () => nodes,
    warn: (node, message) => void warnings.add(`${positionOf(node)}: ${message}`),
    tolerate: (node, message) => void tolerated.push(problemAt(root.input, node, message)),
    refuse: (at, message) => {
      found.push({ at, message })
      return impossible
    },
    compile: (node, scope, expected) => {
      nodes++
      if (depth === MAX_TREE_DEPTH) {
        if (!tooDeep) compiler.refuse(node, `it is nested deeper than ${MAX_TREE_DEPTH} operators`)
        tooDeep = true
        return impossible
      }
      depth++
      const expression = expressionOf(compiler, node, scope, expected)
      depth--
      if (scope === null) onCompiled?.(node, expression)
      return expression
    },
  }
  const { type, code } = compiler.compile(root, null)
  if (type.kind !== "unknown" && !accepts(type)) {
    compiler.refuse(root, `${name} is ${aTypeNamed(type)}; it must be ${accepted}`)
  }
  if (found.length === 0) return { type, code, budget: compiler.budget, warnings: [...warnings], tolerated }
  const inOrder = found.toSorted((a, b) => a.at.pos - b.at.pos)
  return { problems: inOrder.map(({ at, message }) => problemAt(root.input, at, message)) }
}
