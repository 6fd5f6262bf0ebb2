import type { AbiEvent, AbiParameter } from "viem"
import type { FieldType, RecordType } from "../../../../core/plugin/index.ts"

/** An ABI parameter in which every name is given, at every depth. */
export interface NamedParameter {
  readonly name: string
  readonly type: string
  readonly indexed: boolean
  readonly components: ReadonlyArray<NamedParameter>
}

const componentsOf = (parameter: AbiParameter): ReadonlyArray<AbiParameter> =>
  "components" in parameter ? parameter.components : []

/**
 * Names unnamed parameters: by index if all are unnamed, otherwise `arg<index>`. JavaScript would reorder a record that
 * mixes `"0"` with other names.
 */
export const nameParameters = (
  parameters: ReadonlyArray<AbiParameter | AbiEvent["inputs"][number]>,
): ReadonlyArray<NamedParameter> => {
  const anonymous = parameters.every((parameter) => !parameter.name)
  return parameters.map((parameter, i) => ({
    name: parameter.name || (anonymous ? `${i}` : `arg${i}`),
    type: parameter.type,
    indexed: "indexed" in parameter && parameter.indexed === true,
    components: nameParameters(componentsOf(parameter)),
  }))
}

/** The most levels of nested tuples and arrays. Real ABIs have only a few. */
export const MAX_LEVELS = 16

/** What is wrong with parameters that parsed: repeated names, types without a field type, too many levels. */
export const parameterProblems = (parameters: ReadonlyArray<NamedParameter>, depth = 0): ReadonlyArray<string> => {
  const problems: Array<string> = []
  const names = new Set<string>()
  for (const { name, type, components } of parameters) {
    if (names.has(name)) problems.push(`two parameters have the name '${name}'; rename one of them`)
    names.add(name)
    if (type.startsWith("function")) problems.push(`the type of '${name}' (function) is not supported`)
    const levels = depth + type.split("[").length
    if (levels > MAX_LEVELS) problems.push(`'${name}' is nested deeper than ${MAX_LEVELS} levels of tuples and arrays`)
    else for (const problem of parameterProblems(components, levels)) problems.push(problem)
  }
  return problems
}

const ARRAY = /^(.*)\[(\d*)\]$/

/** The item type if `type` is an array. */
export const itemType = (type: string): string | undefined => ARRAY.exec(type)?.[1]

const WORD = /^(u?int\d*|bool|address|bytes\d+)$/

/** Whether values of the type fill exactly one word of 32 bytes. */
export const isWord = (type: string): boolean => WORD.test(type)

/** A record of parameters; it is hashed by position. */
export const recordOf = (parameters: ReadonlyArray<NamedParameter>): RecordType => ({
  kind: "record",
  positional: true,
  fields: Object.fromEntries(parameters.map((parameter) => [parameter.name, fieldTypeOf(parameter)])),
})

/** A key that is equal for arguments that decode to the same fields. */
export const formName = (signature: string, parameters: ReadonlyArray<NamedParameter>): string =>
  JSON.stringify([signature, parameters])

/** An event or function. */
interface Listed {
  readonly signature: string
  readonly parameters: ReadonlyArray<NamedParameter>
}

const areEqual = (types: ReadonlyArray<FieldType>): boolean =>
  new Set(types.map((type) => JSON.stringify(type))).size === 1

/**
 * The type of `args` for several events or functions. Predicates can read an argument if it has the same type wherever
 * it occurs. It is optional unless all have it.
 */
export const recordOfAny = (listed: ReadonlyArray<Listed>): RecordType => {
  const records = listed.map(({ parameters }) => recordOf(parameters))
  if (records.length === 1) return records[0]!
  const fields: Array<readonly [name: string, type: FieldType]> = []
  const byName = Map.groupBy(
    records.flatMap((record) => Object.entries(record.fields)),
    ([name]) => name,
  )
  for (const [name, entries] of byName) {
    const declared = entries.map(([, type]) => type)
    const types = areEqual(declared) ? declared : declared.map(withoutWidths)
    if (!areEqual(types)) continue
    fields.push([name, types.length === records.length ? types[0]! : { ...types[0]!, optional: true }])
  }
  return {
    kind: "record",
    fields: Object.fromEntries(fields),
    forms: Object.fromEntries(
      listed.map(({ signature, parameters }, i) => [formName(signature, parameters), records[i]!]),
    ),
  }
}

export const HASH = { kind: "bytes", width: { bits: 256 } } as const satisfies FieldType
export const UINT256 = { kind: "int", width: { bits: 256 } } as const satisfies FieldType

const withoutWidths = (type: FieldType): FieldType => {
  if (type.kind === "list") return { ...type, items: withoutWidths(type.items) }
  return type.kind === "record"
    ? {
        ...type,
        fields: Object.fromEntries(Object.entries(type.fields).map(([name, field]) => [name, withoutWidths(field)])),
      }
    : { kind: type.kind }
}

const fieldTypeOf = (parameter: NamedParameter): FieldType => {
  if (parameter.indexed && !isWord(parameter.type)) return HASH // the topic holds its hash only
  return valueType(parameter.type, parameter.components)
}

const valueType = (type: string, components: ReadonlyArray<NamedParameter>): FieldType => {
  const items = itemType(type)
  if (items !== undefined) return { kind: "list", items: valueType(items, components) }
  if (type === "tuple") return recordOf(components)
  if (type === "string") return { kind: "string", idSkipsBom: true }
  if (type === "bool" || type === "address") return { kind: type }
  const [, name, size] = /^(bytes|u?int)(\d+)$/.exec(type) ?? []
  if (name === undefined) return { kind: type === "bytes" ? "bytes" : "int" }
  if (name === "bytes") return { kind: "bytes", width: { bits: 8 * Number(size) } }
  return { kind: "int", width: name === "int" ? { bits: Number(size), signed: true } : { bits: Number(size) } }
}
