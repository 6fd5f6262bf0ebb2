import { Result, Schema, SchemaTransformation } from "effect"

/** The names in braces in the template of a key. */
type PartsOf<Template> = Template extends `${string}{${infer Part}}${infer Rest}` ? Part | PartsOf<Rest> : never

/** One kind of key and value that a source stores. Once it is released, every later release must read it. */
export interface Format<Value, Part extends string = never> {
  /** The text with which each of its keys begins. */
  readonly prefix: string
  readonly key: (parts: [Part] extends [never] ? void : Readonly<Record<Part, string | number>>) => string
  readonly encode: (value: Value) => string
  /** Decodes a stored text, and throws if that does not fit the schema. */
  readonly decode: (text: string) => Value
}

/**
 * Declares a stored format.
 *
 * @param template the key, with its variable parts in braces, as in `state:{interest}`
 * @param encode replaces the schema's encoder, which checks again what the types have checked
 */
export const format = <Template extends string, Value>(
  template: Template,
  schema: Schema.Codec<Value, string>,
  encode: (value: NoInfer<Value>) => string = Schema.encodeSync(schema),
): Format<Value, PartsOf<Template>> => {
  const [prefix = "", ...pieces] = template.split(/[{}]/)
  const key = (parts: Readonly<Record<string, string | number>> | void) =>
    pieces.reduce((text, piece, i) => text + (i % 2 === 0 ? parts![piece] : piece), prefix)
  const parse = Schema.decodeResult(schema)
  const damaged = (cause: Error) =>
    new Error(`a stored value of the format "${template}" is damaged: ${cause.message.slice(0, 200)}`, { cause })
  return { prefix, key, encode, decode: (text) => Result.getOrThrowWith(parse(text), damaged) }
}

/** Declares a format whose value is stored as JSON. */
export const jsonFormat = <Template extends string, Value>(
  template: Template,
  schema: Schema.Codec<Value, unknown>,
  encode?: (value: NoInfer<Value>) => string,
) => format(template, Schema.fromJsonString(schema), encode)

/** A table of formats, as far as it is needed to check what is stored. */
export type Formats = Readonly<Record<string, Pick<Format<unknown>, "prefix" | "decode">>>

/** Makes a function that finds the format of a stored key. The longest prefix decides. */
export const formatFinder = (formats: Formats) => {
  const sorted = Object.values(formats).toSorted((a, b) => b.prefix.length - a.prefix.length)
  return (key: string) => sorted.find(({ prefix }) => key.startsWith(prefix))
}

/** The schema of a text that matches a pattern, and is converted by two functions. */
export const textSchema = <Value>(
  pattern: RegExp,
  value: Schema.Codec<Value>,
  conversion: { readonly decode: (text: string) => NoInfer<Value>; readonly encode: (value: NoInfer<Value>) => string },
): Schema.Codec<Value, string> =>
  Schema.String.check(Schema.isPattern(pattern)).pipe(
    Schema.decodeTo(value, SchemaTransformation.transform(conversion)),
  )

export const BlockNumberText = textSchema(/^-?\d+$/, Schema.Number, { decode: Number, encode: String })
