/*
 * The functions and methods that a predicate can call, and the compiler of such calls. `OVERLOADS` is the one table
 * from which calls are checked, run and described.
 *
 * 1. `functionCall` compiles the arguments, and picks the first overload that accepts their types. If there is none,
 *    the refusal lists those that exist.
 * 2. An amount or a hash of literals is computed once, at compile time.
 * 3. Any other call becomes a function that charges the size of its first argument to the predicate's budget of steps.
 *
 * For example, `units('1.5', 6)` compiles to the constant 1500000. `units('1.5', 0)` is refused, because an amount is
 * never rounded.
 */
import { keccak_256 } from "@noble/hashes/sha3.js"
import { Result } from "effect"
import { counted } from "../../base/format.ts"
import { integerOfDouble, integerOfText, isWithinBounds } from "./exact-integers.ts"
import { type Code, type Compiler, constant, type Expression, impossible, type Int, type Scope } from "./expression.ts"
import { PredicateFailure } from "./failure.ts"
import { MAX_INT_BITS, stepsOfHash, stepsOfList, stepsOfString } from "./limits.ts"
import { comprehensionNames } from "./lists.ts"
import { hexPart } from "./literals.ts"
import { DOUBLES, extremeOf, INTEGERS } from "./numbers.ts"
import { excerpt, nameIn, type Node, type NodeOf } from "./syntax.ts"
import { BOOL, type CelType, DOUBLE, INT, isText, nameOf, STRING } from "./types.ts"

type Kind = "bool" | "int" | "double" | "string" | "bytes" | "list" | "list<int>" | "list<double>"

/** One overload of a function; a method's receiver is its first parameter. */
interface Overload {
  readonly name: string
  readonly method: boolean
  readonly parameters: ReadonlyArray<Kind>
  readonly result: CelType
  readonly apply: (...values: ReadonlyArray<never>) => unknown
  /** The cost for its first argument, if that is not the cost of scanning a string. */
  readonly steps?: (value: never) => number
}

const functionOf = (name: string, parameter: Kind, result: CelType, apply: (value: never) => unknown): Overload => ({
  name,
  method: false,
  parameters: [parameter],
  result,
  apply,
})

const methodOf = (
  name: string,
  parameters: ReadonlyArray<Kind>,
  result: CelType,
  apply: (...values: ReadonlyArray<never>) => unknown,
): Overload => ({ name, method: true, parameters, result, apply })

const isSurrogate = (unit: number, from: number): boolean => unit >= from && unit < from + 0x400

/** The number of code points. */
const sizeOfText = (text: string): bigint => {
  let size = text.length
  for (let i = 1; i < text.length; i++) {
    if (isSurrogate(text.charCodeAt(i), 0xdc00) && isSurrogate(text.charCodeAt(i - 1), 0xd800)) size--
  }
  return BigInt(size)
}

const sizeOfBytes = (hex: string): bigint => BigInt((hex.length - 2) >> 1)

const sizeOfList = (list: ReadonlyArray<unknown>): bigint => BigInt(list.length)

const slice = (text: string, from: Int, to: Int = text.length): string => {
  if (from >= 0 && from <= to && to <= text.length) return text.slice(Number(from), Number(to))
  throw new PredicateFailure(
    `substring(): ${from} to ${to} lies outside a text of ${counted(text.length, "character")}`,
  )
}

const doubleOfText = (text: string): number => {
  if (/^[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:e[+-]?[0-9]+)?$/i.test(text)) return Number(text)
  throw new PredicateFailure("double(): the text is not a number")
}

const ascii = (pattern: RegExp, change: (part: string) => string) => (text: string) => text.replaceAll(pattern, change)

const DECIMAL = /^(-?\d{1,255})(?:\.(\d{1,255}))?$/

/** A decimal amount times 10^decimals. Fails rather than rounds. `name` is the function, for messages. */
const scaleAmount = (name: string, text: string, decimals: Int): bigint => {
  const failure = (reason: string) => new PredicateFailure(`${name}(): ${reason}`)
  const [, whole, written = ""] = DECIMAL.exec(text) ?? []
  if (whole === undefined) throw failure("the text is not a decimal amount such as '1000.5'")
  if (decimals < 0 || decimals > 255) throw failure(`the decimals must be from 0 to 255, but are ${decimals}`)
  const fraction = written.replace(/0+$/, "")
  if (fraction.length > decimals) throw failure(`${text} has more than ${counted(Number(decimals), "decimal")}`)
  const amount = BigInt(whole + fraction.padEnd(Number(decimals), "0"))
  if (!isWithinBounds(amount)) throw failure(`the amount has more than ${MAX_INT_BITS} bits`)
  return amount
}

const AMOUNTS: ReadonlyArray<Overload> = [
  functionOf("ether", "string", INT, (text: string) => scaleAmount("ether", text, 18)),
  functionOf("gwei", "string", INT, (text: string) => scaleAmount("gwei", text, 9)),
  {
    name: "units",
    method: false,
    parameters: ["string", "int"],
    result: INT,
    apply: (text: string, decimals: Int) => scaleAmount("units", text, decimals),
  },
]

const NUMBERS = [INTEGERS, DOUBLES].flatMap((numbers): ReadonlyArray<Overload> => {
  const { kind, type } = numbers
  const list = `list<${kind}>` as const
  return [
    functionOf("abs", kind, type, numbers.abs),
    ...(["min", "max"] as const).flatMap((name) => [
      { name, method: false, parameters: [kind, kind], result: type, apply: numbers[name] },
      {
        ...functionOf(name, list, type, numbers.kind === "int" ? extremeOf(name, INTEGERS) : extremeOf(name, DOUBLES)),
        steps: stepsOfList,
      },
    ]),
    { ...methodOf("sum", [list], type, numbers.sum), steps: stepsOfList },
  ]
})

const HASH: CelType = { kind: "bytes", width: { bits: 256 } }

/** The original Keccak. Node has only SHA3-256, which pads differently. */
const keccakOf = (parameter: Kind, bytesOf: (text: string) => Uint8Array): Overload => ({
  ...functionOf("keccak256", parameter, HASH, (text: string) => {
    return `0x${Buffer.from(keccak_256(bytesOf(text))).toString("hex")}`
  }),
  steps: (text: string) => stepsOfHash(bytesOf(text).length),
})

const bytesOfHex = (hex: string): Uint8Array => {
  const bytes = Result.try(() => Uint8Array.fromHex(hex.slice(2)))
  if (hex.startsWith("0x") && Result.isSuccess(bytes)) return bytes.success
  throw new PredicateFailure("keccak256(): the bytes are not 0x and an even number of hex digits")
}

/** The overloads of `keccak256`. That for bytes comes first, because bytes are also accepted as a string. */
const HASHES = [keccakOf("bytes", bytesOfHex), keccakOf("string", (text) => Buffer.from(text))]

const OVERLOADS: ReadonlyArray<Overload> = [
  functionOf("size", "string", INT, sizeOfText),
  functionOf("size", "list", INT, sizeOfList),
  methodOf("size", ["string"], INT, sizeOfText),
  methodOf("size", ["list"], INT, sizeOfList),
  functionOf("byteLength", "bytes", INT, sizeOfBytes),
  methodOf("byteLength", ["bytes"], INT, sizeOfBytes),
  methodOf("startsWith", ["string", "string"], BOOL, (text: string, part: string) => text.startsWith(part)),
  methodOf("endsWith", ["string", "string"], BOOL, (text: string, part: string) => text.endsWith(part)),
  methodOf("contains", ["string", "string"], BOOL, (text: string, part: string) => text.includes(part)),
  methodOf("indexOf", ["string", "string"], INT, (text: string, part: string) => BigInt(text.indexOf(part))),
  methodOf("substring", ["string", "int"], STRING, slice),
  methodOf("substring", ["string", "int", "int"], STRING, slice),
  methodOf(
    "lowerAscii",
    ["string"],
    STRING,
    ascii(/[A-Z]+/g, (part) => part.toLowerCase()),
  ),
  methodOf(
    "upperAscii",
    ["string"],
    STRING,
    ascii(/[a-z]+/g, (part) => part.toUpperCase()),
  ),
  // CEL trims Unicode's white space, which unlike JavaScript's has U+0085 and lacks U+FEFF.
  methodOf(
    "trim",
    ["string"],
    STRING,
    (text: string) => /\P{White_Space}(?:.*\P{White_Space})?/su.exec(text)?.[0] ?? "",
  ),
  functionOf("int", "int", INT, (value: Int) => value),
  functionOf("int", "double", INT, integerOfDouble),
  functionOf("int", "string", INT, integerOfText),
  functionOf("double", "double", DOUBLE, (value: number) => value),
  functionOf("double", "int", DOUBLE, (value: Int) => Number(value)),
  functionOf("double", "string", DOUBLE, doubleOfText),
  functionOf("string", "string", STRING, (value: string) => value),
  functionOf("string", "int", STRING, (value: Int) => `${value}`),
  functionOf("string", "double", STRING, (value: number) => `${value}`),
  functionOf("string", "bool", STRING, (value: boolean) => `${value}`),
  ...AMOUNTS,
  ...NUMBERS,
  ...HASHES,
]

const REFUSED: { readonly [name: string]: string } = {
  not: "'not' is written !, as in !(a == b)",
  dyn: "dyn() would switch the type check off",
  matches: "matches() is not available; startsWith(), endsWith() and contains() search in text",
}

const signature = ({ name, method, parameters }: Overload): string => {
  const [first, ...rest] = parameters
  return method ? `${first}.${name}(${rest.join(", ")})` : `${name}(${parameters.join(", ")})`
}

export interface FunctionDescription {
  readonly name: string
  /** For a method: the type that it is called on. `string` includes `bytes`. */
  readonly receiver: string | null
  /** The overload as it is shown, such as `string.startsWith(string)`. */
  readonly signature: string
  readonly result: string
}

export const overloadDescriptions = (): ReadonlyArray<FunctionDescription> =>
  OVERLOADS.map((overload) => ({
    name: overload.name,
    receiver: overload.method ? overload.parameters[0]! : null,
    signature: signature(overload),
    result: nameOf(overload.result),
  }))

const known = (): string => {
  const names = new Set(["has", ...OVERLOADS.map(({ name }) => name), ...comprehensionNames])
  return [...names].join(", ")
}

const accepts = (kind: Kind, type: CelType): boolean =>
  kind === type.kind || kind === nameOf(type) || (kind === "string" && isText(type))

const searchesText = (method: string): boolean =>
  OVERLOADS.some(({ name, parameters }) => name === method && parameters[1] === "string")

const call = (compiler: Compiler, overload: Overload, values: ReadonlyArray<Expression>): Code => {
  const apply = overload.apply as (...values: ReadonlyArray<unknown>) => unknown
  const [first, second, third] = values.map(({ code }) => code) as [Code, Code?, Code?]
  const { budget } = compiler
  const charged: Code = (fields) => {
    const value = first(fields)
    if (overload.steps !== undefined) budget.spend(overload.steps(value as never))
    else if (typeof value === "string") budget.spend(stepsOfString(value))
    return value
  }
  if (second === undefined) return (fields) => apply(charged(fields))
  if (third === undefined) return (fields) => apply(charged(fields), second(fields))
  return (fields) => apply(charged(fields), second(fields), third(fields))
}

/**
 * Compiles a call of `ether`, `gwei` or `units`. A literal amount is checked when the monitor is saved, and computed
 * once if its decimals are known.
 */
const amount = (compiler: Compiler, node: Node, overload: Overload, values: ReadonlyArray<Expression>): Expression => {
  const code = call(compiler, overload, values)
  const text = values[0]!.constant
  try {
    if (values.every((value) => value.constant !== undefined)) return constant(INT, code({}))
    if (typeof text === "string") scaleAmount(overload.name, text, text.split(".")[1]?.length ?? 0)
    return { type: INT, code }
  } catch (error) {
    if (error instanceof PredicateFailure) return compiler.refuse(node, error.message)
    throw error
  }
}

/** Compiles a call of `keccak256`. The hash of a literal is computed once. */
const hash = (compiler: Compiler, node: Node, overload: Overload, value: Expression): Expression => {
  const text = value.constant
  if (typeof text !== "string") return { type: HASH, code: call(compiler, overload, [value]) }
  if (value.type.kind === "string" && /^0x[\da-f]*$/i.test(text))
    compiler.warn(node, "keccak256() hashes the characters of this text, and not the bytes that they spell")
  return constant(HASH, overload.apply(text as never))
}

/** A call of a function, `size(x)`, or of a method, `x.size()`. */
export const functionCall = (compiler: Compiler, node: NodeOf<"call" | "rcall">, scope: Scope): Expression => {
  const name = node.args[0]
  const method = node.op === "rcall"
  const nodes: ReadonlyArray<Node> = node.op === "rcall" ? [node.args[1], ...node.args[2]] : node.args[1]
  const refused = Object.hasOwn(REFUSED, name) ? REFUSED[name] : undefined
  if (refused !== undefined) return compiler.refuse(nameIn(node), refused)
  const named = OVERLOADS.filter((overload) => overload.name === name)
  if (named.length === 0) return compiler.refuse(nameIn(node), `there is no function ${name}(); there are ${known()}`)
  const values: Array<Expression> = []
  for (const argument of nodes) {
    const inBytes = values[0]?.type.kind === "bytes" && searchesText(name)
    const isPart = inBytes && argument.op === "value" && typeof argument.args === "string"
    values.push(isPart ? hexPart(compiler, argument) : compiler.compile(argument, scope))
  }
  const types = values.map(({ type }) => type)
  if (types.some(({ kind }) => kind === "unknown")) return impossible
  const overload = named.find(
    (candidate) =>
      candidate.method === method &&
      candidate.parameters.length === types.length &&
      types.every((type, i) => accepts(candidate.parameters[i] as Kind, type)),
  )
  if (name === "size" && types[0]?.kind === "bytes") {
    const meaning = "size() of bytes counts the characters of their hex text, including 0x, so it is never 0"
    compiler.warn(node, `${meaning}; to count bytes, write byteLength(${excerpt(nodes[0]!)})`)
  }
  if (overload !== undefined && AMOUNTS.includes(overload)) return amount(compiler, node, overload, values)
  if (overload !== undefined && HASHES.includes(overload)) return hash(compiler, node, overload, values[0]!)
  if (overload !== undefined) return { type: overload.result, code: call(compiler, overload, values) }
  const [receiver, ...rest] = types.map(nameOf)
  const tried = method ? `${receiver}.${name}(${rest.join(", ")})` : `${name}(${types.map(nameOf).join(", ")})`
  return compiler.refuse(node, `there is no ${tried}; there is ${named.map(signature).join(", ")}`)
}
