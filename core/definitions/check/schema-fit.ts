/* Finds where a program's schema cannot read the events of a selector. In doubt, it finds nothing. */
import { type Schema, SchemaAST } from "effect"
import { firstFew } from "../../base/text.ts"
import type { FieldType, RecordType } from "../../model/fields.ts"
import { type Problem, under } from "../../model/problem.ts"

type Kind = FieldType["kind"]
type Problems = ReadonlyArray<Problem>

const TEXTS: ReadonlyArray<Kind> = ["string", "int", "bytes", "address"]

/** The kinds of event fields whose JSON a schema may accept, by the schema's tag or by the type of its literal. */
const ACCEPTED: Readonly<Record<string, ReadonlyArray<Kind>>> = {
  string: TEXTS,
  templateliteral: TEXTS,
  bigint: ["int", "string"],
  number: ["number", "double"],
  boolean: ["bool"],
  arrays: ["list"],
  objects: ["record"],
}

const ADVICE: Readonly<Record<Kind, string>> = {
  bool: "a boolean, for Schema.Boolean",
  int: "an integer as text, for Schema.BigInt or Schema.String",
  number: "a number, for Schema.Number",
  double: "a number, for Schema.Number",
  string: "text, for Schema.String",
  bytes: "hex text, for Schema.String",
  address: "an address, for Schema.String",
  list: "a list, for Schema.Array",
  record: "an object, for Schema.Struct",
}

const MAX_NAMES = 12

const isNullish = ({ _tag }: SchemaAST.AST): boolean => _tag === "Null" || _tag === "Undefined"

const fewest = (alternatives: ReadonlyArray<Problems>): Problems =>
  alternatives.toSorted((a, b) => a.length - b.length)[0] ?? []

/**
 * Why the schema reads none of these kinds of events; empty if it may read one.
 *
 * @param needsAllKeys also counts the keys that the schema can do without
 */
export const misfitsOf = (schema: Schema.Top, events: ReadonlyArray<RecordType>, needsAllKeys: boolean): Problems => {
  const ofRecord = ({ propertySignatures }: SchemaAST.Objects, { fields }: RecordType): Problems =>
    propertySignatures.flatMap(({ name, type }) => {
      const path = String(name)
      if (Object.hasOwn(fields, path)) return under(path, ofValue(type, fields[path]!))
      if (SchemaAST.isOptional(type) && !needsAllKeys) return []
      return [{ path, message: `does not exist (there are ${firstFew(Object.keys(fields), MAX_NAMES) || "none"})` }]
    })

  const ofValue = (ast: SchemaAST.AST, type: FieldType): Problems => {
    if (ast._tag === "Union") return fewest(ast.types.filter((one) => !isNullish(one)).map((one) => ofValue(one, type)))
    // An empty struct accepts any value.
    if (ast._tag === "Objects" && ast.propertySignatures.length + ast.indexSignatures.length === 0) return []
    const accepted = ACCEPTED[ast._tag === "Literal" ? typeof ast.literal : ast._tag.toLowerCase()]
    if (accepted?.includes(type.kind) === false) return [{ path: "", message: `is ${ADVICE[type.kind]}` }]
    if (ast._tag === "Objects" && type.kind === "record") {
      return fewest(Object.values(type.forms ?? { type }).map((form) => ofRecord(ast, form)))
    }
    if (ast._tag !== "Arrays" || type.kind !== "list") return []
    return [...ast.elements, ...ast.rest].flatMap((item, i) => under(`${i}`, ofValue(item, type.items)))
  }

  const encoded = SchemaAST.toEncoded(schema.ast)
  return fewest(events.map((event) => ofValue(encoded, event)))
}
