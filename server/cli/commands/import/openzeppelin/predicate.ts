import type { FieldType } from "../../../../../core/model/for-server.ts"
import {
  HASH,
  isWord,
  type NamedParameter,
  recordOf,
  UINT256,
} from "../../../../../plugins/sources/evm-rpc/wire/abi.ts"
import { all, any, type Condition } from "./cel.ts"
import { compare, type Field, membersOf } from "./comparisons.ts"
import { type Comparison, type Expression, parseExpression, Untranslatable } from "./expression.ts"

export type Include = "transaction" | "gas"

interface Named extends Field {
  readonly include?: Include
  /** The log holds only the hash of this argument. */
  readonly isHashed?: boolean
}

const ofTransaction = (key: string, type: FieldType, include?: Include): Named => ({
  cel: `transaction.${key}`,
  type,
  ...(include && { include }),
})

const OPTIONAL_FEE = { ...UINT256, optional: true } as const

/**
 * The fields of a transaction that conditions can name. Only what ordinary transactions can lack is optional: if a node
 * omits another field, the monitor should say so.
 */
const TRANSACTION = new Map<string, Named>([
  ["hash", ofTransaction("hash", HASH)],
  ["transaction_index", ofTransaction("index", UINT256)],
  ["from", ofTransaction("from", { kind: "address" }, "transaction")],
  ["to", ofTransaction("to", { kind: "address", optional: true }, "transaction")],
  ["value", ofTransaction("value", UINT256, "transaction")],
  ["nonce", ofTransaction("nonce", UINT256, "transaction")],
  ["input", ofTransaction("input", { kind: "bytes" }, "transaction")],
  ["gas_used", ofTransaction("gas_used", UINT256, "transaction")],
  ["gas_limit", ofTransaction("gas_limit", UINT256, "gas")],
  ["gas_price", ofTransaction("gas_price", OPTIONAL_FEE, "gas")],
  ["max_fee_per_gas", ofTransaction("max_fee_per_gas", OPTIONAL_FEE, "gas")],
  ["max_priority_fee_per_gas", ofTransaction("max_priority_fee_per_gas", OPTIONAL_FEE, "gas")],
])

/** Fields that the documentation's examples write with a prefix. */
const PREFIXED = new Map<string, Named>([
  ...Array.from(TRANSACTION, ([name, field]) => [`transaction.${name}`, field] as const),
  ["block.number", { cel: "block.number", type: UINT256 }],
  ["receipt.status", { cel: "(transaction.status == 'success')", type: { kind: "bool" }, include: "transaction" }],
])

const argumentsOf = (parameters: ReadonlyArray<NamedParameter>): ReadonlyMap<string, Named> =>
  new Map(
    membersOf({ cel: "args", type: recordOf(parameters) }).map((field, i) => [
      field.name,
      { ...field, isHashed: parameters[i]!.indexed && !isWord(parameters[i]!.type) },
    ]),
  )

interface Translated {
  readonly condition: Condition
  /** What the selector must include. */
  readonly include: ReadonlyArray<Include>
  /** What the reader should know about single comparisons. */
  readonly remarks: ReadonlyArray<string>
}

const NOUNS: Readonly<Record<FieldType["kind"], string>> = {
  address: "an address",
  bool: "a boolean",
  bytes: "bytes",
  double: "a number",
  int: "a number",
  number: "a number",
  string: "text",
  list: "an array",
  record: "a tuple",
}

/**
 * Translates an expression over the arguments of an event or function, or with null over the transaction.
 * Throws `Untranslatable`.
 */
export const translate = (text: string, parameters: ReadonlyArray<NamedParameter> | null): Translated => {
  const names = parameters === null ? TRANSACTION : argumentsOf(parameters)
  const include = new Set<Include>()
  const remarks = new Set<string>()

  const lookUp = ([name, ...rest]: Comparison["path"]): readonly [Named, ReadonlyArray<string | number>] => {
    if (names.has(name)) return [names.get(name)!, rest]
    const prefixed =
      name === "event" && parameters !== null ? names.get(`${rest[0]}`) : PREFIXED.get(`${name}.${rest[0]}`)
    if (prefixed !== undefined) return [prefixed, rest.slice(1)]
    throw new Untranslatable(`there is no field ${name}; there are ${[...names.keys()].join(", ") || "none"}`)
  }

  const comparison = ({ path, operator, value }: Comparison): Condition => {
    const written = path
      .map((step, i) => (typeof step === "number" ? `[${step}]` : i === 0 ? step : `.${step}`))
      .join("")
    const [named, steps] = lookUp(path)
    if (named.isHashed && !(steps.length === 0 && operator.endsWith("=") && /^0x[\da-f]{64}$/i.test(`${value}`)))
      throw new Untranslatable(`${written} is indexed, so logs hold only its hash`)
    if (named.include !== undefined) include.add(named.include)
    const guards: Array<Condition> = []
    let field: Field = named
    for (const step of steps) {
      const members = membersOf(field)
      const next = members.find(({ name }) => name === step) ?? members[Number(step)]
      if (next !== undefined) field = next
      else if (field.type.kind === "list" && /^\d{1,9}$/.test(`${step}`)) {
        guards.push(`size(${field.cel}) > ${Number(step)}`)
        field = { cel: `${field.cel}[${Number(step)}]`, type: field.type.items }
      } else throw new Untranslatable(`there is no field ${written}`)
    }
    const condition = compare(field, operator, value)
    if (condition === null)
      throw new Untranslatable(
        `${written} is ${NOUNS[field.type.kind]}, which ${operator} cannot compare with that value`,
      )
    if (typeof condition === "boolean")
      remarks.add(`a comparison of ${written} is always ${condition}, because its value does not fit the type`)
    if (!field.type.optional) return all([...guards, condition])
    if (field.type === OPTIONAL_FEE && Number(value) === 0 && operator !== ">")
      remarks.add(`a transaction without ${written} no longer counts as having 0`)
    if (operator === "!=") return any([`!has(${field.cel})`, condition])
    if (operator.startsWith("<")) remarks.add(`a transaction without ${written} does not count as below the limit`)
    return all([`has(${field.cel})`, condition])
  }

  const conditionOf = (expression: Expression): Condition =>
    "junction" in expression
      ? (expression.junction === "and" ? all : any)(expression.operands.map(conditionOf))
      : comparison(expression)

  const condition = text.trim() === "" ? true : conditionOf(parseExpression(text))
  return { condition, include: [...include], remarks: [...remarks] }
}
