import { Predicate } from "effect"
import type { FieldType, FieldValue, Problem } from "../../../../../core/plugin/index.ts"
import { itemType, type NamedParameter, recordOf } from "../../wire/abi.ts"
import { topicOf } from "../argument-filter.ts"

/** The names that may follow `$`, with their types. Null stands for text, which is checked when it is used. */
export interface Placeholders {
  readonly get: (name: string) => FieldType | null | undefined
  readonly keys: () => Iterable<string>
}

export type ValueOf = (placeholder: string) => FieldValue

/** Gives an argument as viem encodes it. A placeholder whose value does not fit is added to `problems`. */
export type Argument = (valueOf: ValueOf, problems: Array<Problem>) => unknown

const show = (value: unknown): string =>
  JSON.stringify(value, (_, part: unknown) => (typeof part === "bigint" ? `${part}` : part))?.slice(0, 80) ?? "nothing"

/**
 * Checks a written argument against its parameter, and adds errors to `problems`.
 *
 * @param placeholders null for a value from the chain, in which `$` means nothing
 */
export const parseArgument = (
  path: string,
  parameter: NamedParameter,
  written: unknown,
  placeholders: Placeholders | null,
  problems: Array<Problem>,
): Argument => {
  const refuse = (message: string): Argument => {
    problems.push({ path, message })
    return () => null
  }
  if (placeholders !== null && typeof written === "string" && written.startsWith("$")) {
    const name = written.slice(1)
    if (name.startsWith("$")) return parseArgument(path, parameter, name, null, problems)
    const problem = placeholderProblem(name, parameter, placeholders)
    if (problem !== null) return refuse(problem)
    return (valueOf, misfits) => parseArgument(path, parameter, valueOf(name), null, misfits)(valueOf, misfits)
  }
  if (parameter.type === "tuple" || itemType(parameter.type) !== undefined) {
    const members = membersOf(parameter, written)
    if (typeof members === "string") return refuse(`expected ${members}, but found ${show(written)}`)
    const parts = members.map(([type, value], i) => parseArgument(`${path}.${i}`, type, value, placeholders, problems))
    return (valueOf, misfits) => parts.map((part) => part(valueOf, misfits))
  }
  const value = typeof written === "bigint" ? `${written}` : written
  if (typeof value !== "string" && typeof value !== "number" && typeof value !== "boolean")
    return refuse(`expected a value of type ${parameter.type}, but found ${show(value)}`)
  const checked = topicOf(parameter, value)
  if ("expected" in checked) return refuse(`expected ${checked.expected}, but found ${show(value)}`)
  const canonical = canonicalOf(parameter.type, value)
  return () => canonical
}

export const hasPlaceholder = (written: unknown): boolean =>
  typeof written === "string"
    ? /^\$(?!\$)/.test(written)
    : typeof written === "object" && written !== null && Object.values(written).some(hasPlaceholder)

const canonicalOf = (type: string, value: string | number | boolean): unknown => {
  if (/^u?int/.test(type)) return BigInt(value)
  return typeof value === "string" && type !== "string" ? value.toLowerCase() : value
}

const MAX_NAMES = 50

const placeholderProblem = (name: string, parameter: NamedParameter, placeholders: Placeholders): string | null => {
  const type = placeholders.get(name)
  if (type === undefined) {
    const names = [...Iterator.from(placeholders.keys()).take(MAX_NAMES + 1)]
    const known = names.map((one, i) => (i < MAX_NAMES ? `$${one}` : "and more")).join(", ")
    return `'$${name}' is not a placeholder of this selector, which has ${known || "none"}; write $$ for a dollar sign`
  }
  if (type === null) return null
  const kind = type.kind === "number" ? "int" : type.kind
  return kind === recordOf([parameter]).fields[parameter.name]!.kind
    ? null
    : `'$${name}' has the type ${kind}, but ${parameter.type} is needed`
}

/** The members of an array or tuple with their types, or what was expected instead. */
const membersOf = (
  parameter: NamedParameter,
  written: unknown,
): ReadonlyArray<readonly [NamedParameter, unknown]> | string => {
  const { type, components } = parameter
  const items = itemType(type)
  if (items !== undefined) {
    const length = type.slice(items.length + 1, -1)
    return Array.isArray(written) && (length === "" || written.length === Number(length))
      ? written.map((value) => [{ ...parameter, type: items }, value])
      : `a list of type ${type}`
  }
  const isRecord = Predicate.isObject(written) && Object.keys(written).length === components.length
  const values = isRecord ? components.map(({ name }) => written[name]) : written
  return Array.isArray(values) && values.length === components.length
    ? components.map((component, i) => [component, values[i]])
    : `one value for each parameter in (${components.map((component) => component.type).join(", ")})`
}
