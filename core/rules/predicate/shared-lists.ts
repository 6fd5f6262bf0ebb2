import { addressListFormat } from "../../model/address-list.ts"
import type { AddressFormat } from "../../model/fields.ts"
import { type ListUse, normalValue } from "../../model/lists.ts"
import { pathOf } from "./access.ts"
import type { Compiler, Expression, Scope } from "./expression.ts"
import { NOT_KNOWN } from "./failure.ts"
import { excerpt, type Node, type NodeOf } from "./syntax.ts"
import { aTypeNamed, BOOL, type CelType, fitsWidth, nameOfWidth } from "./types.ts"

type Format = Pick<ListUse, "check" | "checkStrictly" | "encode">

const INTEGER = /^(-?\d+|0x[0-9a-f]+)$/i

const FORMATS: Readonly<Record<string, Format>> = {
  string: {},
  bytes: { check: (value) => (/^0x([0-9a-f]{2})*$/i.test(value) ? null : "0x and an even number of hex digits") },
  int: {
    check: (value) => (INTEGER.test(value) ? null : "an integer"),
    encode: (value) => (INTEGER.test(value) ? String(BigInt(value)) : value),
  },
}

/** The strict check for each width, by its name. Sharing the function lets a list be checked only once. */
const widthChecks = new Map<string, NonNullable<ListUse["checkStrictly"]>>()

/** How the values of a list are checked and compared with a type; undefined if a list cannot hold that type. */
export const listFormatOf = (type: CelType, address: AddressFormat): Format | undefined => {
  const format = type.kind === "address" ? addressListFormat(address) : FORMATS[type.kind]
  const expected = nameOfWidth(type)
  if (format?.check === undefined || expected === null) return format
  const { check } = format
  const checkStrictly = widthChecks.getOrInsertComputed(
    expected,
    () => (value: string) =>
      check(value) === null && fitsWidth(type, type.kind === "int" ? BigInt(value) : value) ? null : expected,
  )
  return { ...format, checkStrictly }
}

export const LIST_USAGE = 'list() takes the id of a list in quotes, and follows in: args.to in list("deposits")'

export const isSharedList = (node: Node): boolean => node.op === "call" && node.args[0] === "list"

/** The operands of a node whose being true can never make the node false. */
const positiveOperandsOf = (node: Node): ReadonlyArray<Node> => {
  if (node.op === "&&" || node.op === "||") return node.args
  if (node.op === "?:") return node.args.slice(1)
  return node.op === "rcall" && ["all", "exists"].includes(node.args[0]) ? node.args[2] : []
}

/** Whether a condition's being true can only make the whole expression false, as with `b` in `a && !(b || c)`. */
export const onlyExcludes = (root: Node, condition: Node): boolean => {
  const parts = [{ node: root, isNegated: false }]
  for (const { node, isNegated } of parts) {
    if (node === condition) return isNegated
    if (node.op === "!_") parts.push({ node: node.args, isNegated: !isNegated })
    parts.push(...positiveOperandsOf(node).map((operand) => ({ node: operand, isNegated })))
  }
  return false
}

const isVariable = (name: string, scope: Scope): boolean =>
  scope !== null && (scope.name === name || isVariable(name, scope.outer))

/** Compiles `value in list("id")`. */
export const inSharedList = (compiler: Compiler, node: NodeOf<"in">, scope: Scope): Expression => {
  const [left, call] = node.args
  const { type, code } = compiler.compile(left, scope)
  const [id, ...more] = (call as NodeOf<"call">).args[1]
  if (id?.op !== "value" || typeof id.args !== "string" || more.length > 0) return compiler.refuse(call, LIST_USAGE)
  const format = listFormatOf(type, compiler.shape.address)
  if (format === undefined && type.kind !== "unknown") {
    return compiler.refuse(
      left,
      `a list holds addresses, strings, bytes or ints; ${excerpt(left)} is ${aTypeNamed(type)}`,
    )
  }
  const operand = pathOf(left)?.replace(/^\w+/, (root) => (isVariable(root, scope) ? "*" : root))
  const has = compiler.shape.listScope?.use({
    list: id.args,
    path: "predicate",
    span: { start: id.start, end: id.end },
    ...(onlyExcludes(compiler.root, node) && { onlyExcludes: true }),
    ...(operand !== undefined && { operand }),
    ...format,
  })
  return {
    type: BOOL,
    code: (fields) => {
      if (has === undefined) throw NOT_KNOWN
      return has(normalValue(String(code(fields))))
    },
  }
}
