/* What the Schema of an event gives: its selector, and the events of a position that some interests select. */
import { Predicate, Record, Result, Schema, SchemaAST, SchemaIssue, Struct } from "effect"
import type {
  AddressFormat,
  Fields,
  InterestSet,
  JsonObject,
  RecordType,
  SourceEvent,
} from "../../../core/plugin/index.ts"
import { eventRenderer, thrownText } from "../../../core/plugin/index.ts"
import { ANY_ADDRESS, type KeyValues, selectionOf, type Selector } from "../blocks/written/selection.ts"
import { fieldOf, withoutClass } from "./fields.ts"
import type { Position } from "./pages.ts"

/** The events of a position that the interests select. The `fields` of one that does not fit the Schema throws. */
export type SelectEvents = (position: Position, interests: InterestSet<Selector>) => ReadonlyArray<SourceEvent>

/** Turns the fields of an event into the JSON that its match has. */
export type RenderEvent = (fields: Fields) => JsonObject

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()

/** The first problem of a Schema, with its path, as in `event.cm: Expected an integer`. */
const firstProblem = ({ issue }: Schema.SchemaError): string => {
  const { path = [], message } = formatIssue(issue).issues[0]!
  return `${["event", ...path].map(String).join(".")}: ${message}`
}

/** The format of a key that is a string. It takes only the texts that its field can have, so a misspelt literal is refused. */
const textFormat = (ast: SchemaAST.AST): AddressFormat => {
  const fits = Schema.is(Schema.make<Schema.Top>(ast))
  return {
    ...ANY_ADDRESS,
    parse: (text) => (fits(text) ? ANY_ADDRESS.parse(text) : null),
    fault: () => "is no value of this field in the plugin's Schema",
  }
}

/** Derives all that depends on the Schema of an event. Throws if that cannot be the Schema of an event. */
export const eventOf = (
  schema: Schema.Decoder<object> & { readonly fields?: Schema.Struct.Fields },
  address: AddressFormat,
) => {
  const ast = withoutClass(SchemaAST.toType(schema.ast))
  if (ast._tag !== "Objects")
    throw new TypeError(
      "event must decode to a Struct or a Class. For several kinds of events, write one Struct with `type: Schema.Literals([…])`, and make the fields optional that only some kinds have",
    )
  const { type, valueOf } = fieldOf(ast, "event", address)
  const { fields } = type as RecordType
  if (Object.hasOwn(fields, "block")) throw new TypeError("event.block is added for you; remove or rename your field")

  const formats: Record<string, AddressFormat> = {}
  for (const { name, type: member } of ast.propertySignatures) {
    const { kind } = fields[String(name)]!
    if (kind === "address" || kind === "string")
      formats[String(name)] = kind === "address" ? address : textFormat(member)
  }
  const { selector, describe, testEvents, keyValuesOf, interestsIn, recordType } = selectionOf(fields, formats)

  const parse = Schema.decodeUnknownResult(schema)
  /** Returns the fields of an event, or what is wrong with it. */
  const decode = (raw: unknown): Result.Result<Fields, string> => {
    try {
      return Result.mapBoth(parse(raw), { onFailure: firstProblem, onSuccess: (event) => valueOf(event) as Fields })
    } catch (error) {
      return Result.fail(thrownText(error))
    }
  }

  const keyDecoders = Record.map(Struct.pick(schema.fields ?? {}, Object.keys(formats)), (field) =>
    Schema.decodeUnknownSync(field as Schema.Decoder<unknown>),
  )
  /** The keys of an unfit event that fit by themselves. They rule out the monitors that would not have selected it. */
  const knownKeysOf = (raw: unknown): KeyValues =>
    Record.map(keyDecoders, (decodeKey, key) =>
      Result.try(() => {
        const text = Predicate.hasProperty(raw, key) ? decodeKey(raw[key]) : undefined
        return typeof text === "string" ? (formats[key]!.parse(text) ?? undefined) : undefined
      }).pipe(Result.getOrUndefined),
    )

  const select: SelectEvents = ({ number, hash, events }, set) =>
    events.flatMap(({ raw, time, secondary, index }) => {
      const decoded = decode(raw)
      const keys = Result.isSuccess(decoded) ? keyValuesOf(decoded.success) : knownKeysOf(raw)
      const interests = interestsIn(keys, number, set)
      if (interests.length === 0) return []
      const fields = () => ({
        ...Result.getOrThrowWith(decoded, (problem) => new Error(problem)),
        block: { number, hash },
      })
      return [{ cursor: { primary: number, secondary }, index, interests, time, fields }]
    })

  const render: RenderEvent = eventRenderer({ fields: recordType, identity: [], address })

  return { selector, describe, testEvents, select, render }
}
