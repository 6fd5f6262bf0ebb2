/*
 * Compiles the comparisons of a predicate, and `in`, to functions of an event's fields. A comparison that can never
 * hold would make a monitor silently see nothing, so mistakes are reported at compile time.
 *
 * 1. Compile both sides. Quoted text takes the type of the other side, so that it can stand for an address.
 * 2. Refuse types that cannot be compared, and an int that is compared with a double above 2^53.
 * 3. Report a constant that lies outside the range of the other side.
 * 4. Choose the cheapest test for the type, such as `===`, or a `Set` for most constant lists.
 *
 * For example, if `args.level` is a uint8, `args.level == 300` is reported because 300 can never equal it. `args.level
 * != 300` loses no event, so it only gets a warning.
 */
import { type Code, type Compiler, type Expression, type Int, type Scope, impossible } from "./expression.ts"
import { stepsOfList } from "./limits.ts"
import { isFlexible } from "./literals.ts"
import { type Node, type NodeOf, excerpt } from "./syntax.ts"
import { BOOL, type CelType, aTypeNamed, fitsWidth, isText, join, nameOfWidth } from "./types.ts"
import { equality, reader } from "./values.ts"

type Relation = "<" | "<=" | ">" | ">="

const isNumeric = (type: CelType): boolean => type.kind === "int" || type.kind === "double"

/** Compiles both sides of a comparison. A literal takes the type of the other side, whichever side it is on. */
const bothSides = (compiler: Compiler, [a, b]: readonly [Node, Node], scope: Scope): [Expression, Expression] => {
  if (isFlexible(a) && !isFlexible(b)) {
    const right = compiler.compile(b, scope)
    return [compiler.compile(a, scope, right.type), right]
  }
  const left = compiler.compile(a, scope)
  return [left, compiler.compile(b, scope, left.type)]
}

const holdsRecord = (type: CelType): boolean =>
  type.kind === "record" || (type.kind === "list" && holdsRecord(type.items))

const advice = (left: CelType, right: CelType): string => {
  const has = (kind: CelType["kind"]): boolean => left.kind === kind || right.kind === kind
  if (has("address")) return "compare an address with another address or an address literal, using ==, != or in"
  if (has("record")) return "compare its fields"
  if (has("list")) return "a list is compared with a list of the same type; x in list tests whether it contains x"
  if (has("bool")) return "a bool is compared by == and != with a bool"
  return "both sides must have the same type, or be numbers"
}

const refuseTypes = (compiler: Compiler, node: NodeOf<Relation | "==" | "!=">, a: CelType, b: CelType): Expression =>
  compiler.refuse(
    node,
    `${excerpt(node.args[0])} is ${aTypeNamed(a)} and ${excerpt(node.args[1])} is ${aTypeNamed(b)}: ` +
      `${node.op} cannot compare them; ${advice(a, b)}`,
  )

/**
 * Whether an int is compared with a double above 2^53. That is refused, because such a double rarely equals the integer
 * that was written.
 */
const isInexact = (integer: Expression, double: Expression): boolean =>
  integer.type.kind === "int" && typeof double.constant === "number" && Math.abs(double.constant) > 2 ** 53

const refuseInexact = (compiler: Compiler, node: Node): Expression =>
  compiler.refuse(node, `${excerpt(node)} is a double and not exact; write the integer with all its digits`)

/** Reports the first constant that the value of `node` can never equal. With `!=` that loses no event, so it only warns. */
const checkWidth = (compiler: Compiler, op: string, node: Node, type: CelType, constants: ReadonlyArray<unknown>) => {
  const misfit = constants.find((value) => !fitsWidth(type, value))
  if (misfit === undefined) return
  const report = op === "!=" ? compiler.warn : compiler.tolerate
  report(node, `${String(misfit)} can never equal ${excerpt(node)}; expected ${nameOfWidth(type)}`)
}

const relation = (op: Relation, left: Code<Int>, right: Code<Int>): Code<boolean> => {
  switch (op) {
    case "<":
      return (fields) => left(fields) < right(fields)
    case "<=":
      return (fields) => left(fields) <= right(fields)
    case ">":
      return (fields) => left(fields) > right(fields)
    case ">=":
      return (fields) => left(fields) >= right(fields)
  }
}

const equal = ({ budget }: Compiler, type: CelType, left: Code, right: Code): Code<boolean> => {
  if (type.kind !== "list" && !isNumeric(type)) return (fields) => left(fields) === right(fields)
  const same = equality(type, budget)
  return (fields) => same(left(fields), right(fields))
}

const different = ({ budget }: Compiler, type: CelType, left: Code, right: Code): Code<boolean> => {
  if (type.kind !== "list" && !isNumeric(type)) return (fields) => left(fields) !== right(fields)
  const same = equality(type, budget)
  return (fields) => !same(left(fields), right(fields))
}

/** Compiles one of the operators `== != < <= > >=`. An int and a double are compared by their exact values. */
export const comparison = (compiler: Compiler, node: NodeOf<Relation | "==" | "!=">, scope: Scope): Expression => {
  const [left, right] = bothSides(compiler, node.args, scope)
  if (left.type.kind === "unknown" || right.type.kind === "unknown") return { ...impossible, type: BOOL }
  if (isInexact(left, right)) return refuseInexact(compiler, node.args[1])
  if (isInexact(right, left)) return refuseInexact(compiler, node.args[0])
  const numeric = isNumeric(left.type) && isNumeric(right.type)
  const type = numeric ? left.type : join(left.type, right.type)
  if (type === null || holdsRecord(type)) return refuseTypes(compiler, node, left.type, right.type)
  if (node.op === "==" || node.op === "!=") {
    checkWidth(compiler, node.op, node.args[0], left.type, [right.constant])
    checkWidth(compiler, node.op, node.args[1], right.type, [left.constant])
  }
  if (node.op === "==") return { type: BOOL, code: equal(compiler, type, left.code, right.code) }
  if (node.op === "!=") return { type: BOOL, code: different(compiler, type, left.code, right.code) }
  if (!numeric && !isText(type)) return refuseTypes(compiler, node, left.type, right.type)
  return { type: BOOL, code: relation(node.op, left.code as Code<Int>, right.code as Code<Int>) }
}

const inConstant = (items: CelType, item: Code, list: ReadonlyArray<unknown>): Code<boolean> => {
  const set = new Set(list)
  if (items.kind !== "int") return (fields) => set.has(item(fields))
  return (fields) => set.has(BigInt(item(fields) as Int))
}

const inList = ({ budget }: Compiler, type: CelType, item: Code, list: Code<ReadonlyArray<unknown>>): Code<boolean> => {
  const read = reader(type, "an element of a list")
  const same = equality(type, budget)
  return (fields) => {
    const value = item(fields)
    const values = list(fields)
    budget.spend(stepsOfList(values))
    return values.some((other) => same(value, read(other)))
  }
}

/** Compiles `item in list`. */
export const membership = (compiler: Compiler, node: NodeOf<"in">, scope: Scope): Expression => {
  const [itemNode, listNode] = node.args
  let item: Expression
  let list: Expression
  if (isFlexible(itemNode) && !isFlexible(listNode)) {
    list = compiler.compile(listNode, scope)
    item = compiler.compile(itemNode, scope, list.type.kind === "list" ? list.type.items : undefined)
  } else {
    item = compiler.compile(itemNode, scope)
    list = compiler.compile(listNode, scope, { kind: "list", items: item.type })
  }
  if (list.type.kind === "unknown") return { ...impossible, type: BOOL }
  if (list.type.kind !== "list") {
    const other =
      list.type.kind === "record"
        ? "; has(record.field) tests whether a field is present"
        : "; text.contains(part) searches"
    const hint = list.type.kind === "record" || isText(list.type) ? other : ""
    return compiler.refuse(
      node,
      `in takes a list on its right; ${excerpt(listNode)} is ${aTypeNamed(list.type)}${hint}`,
    )
  }
  const type = join(item.type, list.type.items)
  if (type === null || holdsRecord(type)) {
    return compiler.refuse(
      node,
      `${excerpt(itemNode)} is ${aTypeNamed(item.type)} and ${excerpt(listNode)} holds ${aTypeNamed(list.type.items)}; ` +
        "in takes a list that holds the type of its left side",
    )
  }
  const values = list.constant
  if (Array.isArray(values)) checkWidth(compiler, node.op, itemNode, item.type, values)
  else checkWidth(compiler, node.op, listNode, list.type.items, [item.constant])
  const code =
    Array.isArray(values) && type.kind !== "list" && type.kind !== "double"
      ? inConstant(type, item.code, values)
      : inList(compiler, type, item.code, list.code as Code<ReadonlyArray<unknown>>)
  return { type: BOOL, code }
}
