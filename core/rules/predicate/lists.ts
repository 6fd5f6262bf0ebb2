import { type Code, type Compiler, type Expression, type Scope, constant } from "./expression.ts"
import { type Budget, stepsOfBody } from "./limits.ts"
import { isFlexible } from "./literals.ts"
import { condition } from "./operators.ts"
import { type Node, type NodeOf, excerpt } from "./syntax.ts"
import { BOOL, type CelType, UNKNOWN, aTypeNamed, join, listOf, nameOf } from "./types.ts"
import { reader } from "./values.ts"

type List = ReadonlyArray<unknown>

/** A list literal. Its string literals take the type of its other elements or of what the list is compared with. */
export const listLiteral = (compiler: Compiler, node: NodeOf<"list">, scope: Scope, expected?: CelType): Expression => {
  const nodes = node.args
  const wanted = expected?.kind === "list" ? expected.items : UNKNOWN
  let items = wanted
  const elements = Array.from<Expression>({ length: nodes.length })
  const add = (i: number, element: Node): void => {
    const compiled = compiler.compile(element, scope, wanted.kind === "unknown" ? items : wanted)
    const joined = join(items, compiled.type)
    elements[i] = compiled
    if (joined !== null) items = joined
    else
      compiler.refuse(
        element,
        `the list holds ${nameOf(items)} here; ${excerpt(element)} is ${aTypeNamed(compiled.type)}`,
      )
  }
  nodes.forEach((element, i) => isFlexible(element) || add(i, element))
  nodes.forEach((element, i) => isFlexible(element) && add(i, element))
  const type = listOf(items)
  if (elements.every((element) => element.constant !== undefined)) {
    return constant(
      type,
      elements.map((element) => element.constant),
    )
  }
  return { type, code: evaluateAll(elements.map((element) => element.code)) }
}

const evaluateAll =
  (codes: ReadonlyArray<Code>): Code<List> =>
  (fields) =>
    codes.map((code) => code(fields))

/** What the parts of a comprehension share: the list, its variable, and the cost per iteration. */
interface Loop {
  readonly budget: Budget
  readonly list: Code<List>
  readonly get: Code
  readonly set: (element: unknown) => void
  /** The steps that one iteration costs. It is set once the body is compiled. */
  steps: number
}

/** Makes a loop. Closures that were made in `comprehension` would keep the compiler and the whole syntax tree in memory. */
const loopOver = (budget: Budget, list: Code<List>, read: (element: unknown) => unknown): Loop => {
  let current: unknown
  return { budget, list, get: () => current, set: (element) => void (current = read(element)), steps: 1 }
}

const quantifier =
  (loop: Loop, body: Code<boolean>, decisive: boolean): Code<boolean> =>
  (fields) => {
    let failure: unknown
    for (const element of loop.list(fields)) {
      loop.budget.spend(loop.steps)
      try {
        loop.set(element)
        if (body(fields) === decisive) return decisive
      } catch (error) {
        loop.budget.absorb(error)
        failure ??= error
      }
    }
    if (failure !== undefined) throw failure
    return !decisive
  }

const existsOne =
  (loop: Loop, body: Code<boolean>): Code<boolean> =>
  (fields) => {
    let found = 0
    for (const element of loop.list(fields)) {
      loop.budget.spend(loop.steps)
      loop.set(element)
      if (body(fields)) found++
    }
    return found === 1
  }

const collect =
  (loop: Loop, keep: Code<boolean>, result: Code): Code<List> =>
  (fields) => {
    const results: Array<unknown> = []
    for (const element of loop.list(fields)) {
      loop.budget.spend(loop.steps)
      loop.set(element)
      if (keep(fields)) results.push(result(fields))
    }
    return results
  }

const always: Code<boolean> = () => true

const COMPREHENSIONS: { readonly [name: string]: ReadonlyArray<number> } = {
  all: [2],
  exists: [2],
  exists_one: [2],
  filter: [2],
  map: [2, 3],
}

/** Whether a method is a comprehension: `list.all(x, …)`, `exists`, `exists_one`, `filter` and `map`. */
export const isComprehension = (method: string): boolean => Object.hasOwn(COMPREHENSIONS, method)

export const comprehensionNames: ReadonlyArray<string> = Object.keys(COMPREHENSIONS)

export const comprehensionDescriptions = () =>
  Object.entries(COMPREHENSIONS).flatMap(([name, counts]) =>
    counts.map((count) => {
      const parts = name === "map" ? ["condition", "value"].slice(3 - count) : ["condition"]
      const result = name === "map" || name === "filter" ? "list" : "bool"
      return { name, receiver: "list", signature: `list.${name}(x, ${parts.join(", ")})`, result }
    }),
  )

/** Compiles a comprehension, such as `list.all(x, …)`. Its variable shadows a field of the same name. */
export const comprehension = (compiler: Compiler, node: NodeOf<"rcall">, scope: Scope): Expression => {
  const [method, listNode, [variable, ...parts]] = node.args
  const { type, code: list } = compiler.compile(listNode, scope)
  if (variable?.op !== "id" || !COMPREHENSIONS[method]?.includes(1 + parts.length)) {
    return compiler.refuse(node, `${method}() takes a variable and an expression, as in list.${method}(x, x > 0)`)
  }
  if (type.kind !== "list" && type.kind !== "unknown") {
    return compiler.refuse(node, `${method}() takes a list; ${excerpt(listNode)} is ${aTypeNamed(type)}`)
  }
  const items = type.kind === "list" ? type.items : UNKNOWN
  const loop = loopOver(compiler.budget, list as Code<List>, reader(items, `an element of ${excerpt(listNode)}`))
  const inner: Scope = { name: variable.args, expression: { type: items, code: loop.get }, outer: scope }
  const before = compiler.nodes()
  const test = (part: Node): Code<boolean> => condition(compiler, part, inner, `${method}()`)
  const [first, second] = parts as [Node, Node?]
  const build = (): Expression => {
    switch (method) {
      case "all":
        return { type: BOOL, code: quantifier(loop, test(first), false) }
      case "exists":
        return { type: BOOL, code: quantifier(loop, test(first), true) }
      case "exists_one":
        return { type: BOOL, code: existsOne(loop, test(first)) }
      case "filter":
        return { type: listOf(items), code: collect(loop, test(first), loop.get) }
      default: {
        const keep = second === undefined ? always : test(first)
        const result = compiler.compile(second ?? first, inner)
        return { type: listOf(result.type), code: collect(loop, keep, result.code) }
      }
    }
  }
  const built = build()
  loop.steps = stepsOfBody(compiler.nodes() - before)
  return built
}
