import type { Fields, FieldType, FieldValue, RecordType } from "./fields.ts"

/*
 * Generated accessors for records. V8 optimises `record[name]` for one name per place in the code, so shared code that
 * sees every name is several times slower. Names enter the source only as JSON string literals.
 */

/** The type of the field at a dotted path. Throws if there is none, and names the key of the description with that path. */
export const typeAt = (root: RecordType, path: string, key: "identity" | "paymentId"): FieldType =>
  path.split(".").reduce<FieldType>((type, name) => {
    const next = type.kind === "record" && Object.hasOwn(type.fields, name) ? type.fields[name] : undefined
    if (next === undefined) throw new Error(`the ${key} path '${path}' names no field of the shape ('${name}')`)
    return next
  }, root)

const literal = (name: string): string => JSON.stringify(name)

/** Compiles a function that reads one field. */
export const fieldReader = (name: string): ((record: Fields) => FieldValue | undefined) =>
  new Function("record", `return record[${literal(name)}]`) as ReturnType<typeof fieldReader>

/** Compiles a function that builds a record of the named fields, each converted by the function at its position. */
export const fieldMapper = <A>(
  names: ReadonlyArray<string>,
  converters: ReadonlyArray<(value: FieldValue | undefined) => A>,
): ((record: Fields) => { [name: string]: A }) => {
  const entries = names.map((name, at) => {
    // `__proto__` is a valid argument name. Unless the key is computed, it sets the prototype.
    const key = name === "__proto__" ? `[${literal(name)}]` : literal(name)
    return `${key}: converters[${at}](record[${literal(name)}])`
  })
  return new Function("converters", `return (record) => ({ ${entries.join(", ")} })`)(converters)
}
