import { Predicate, Result, Schema } from "effect"
import { withoutBigints } from "../../model/input.ts"
import { jsonSize } from "../../model/json-size.ts"
import { isTooDeep, tooDeep } from "../../model/nesting.ts"
import type { Problem } from "../../model/problem.ts"
import { MAX_DEFINITION_BYTES, tooLarge } from "../../model/resource.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"

/** A definition that may be only partly valid. */
export interface DecodedDefinition<D> {
  /** The definition, or null if anything is wrong. */
  readonly definition: D | null
  /** The valid fields. An invalid field is replaced by its default, if it has one. */
  readonly fields: Partial<D>
  readonly problems: ReadonlyArray<Problem>
}

type DefinitionSchema<D> = Schema.Codec<D, any> & { readonly fields: Readonly<Record<string, Schema.Codec<any, any>>> }

/** Checks the depth and size of `config` and `selector`. They are the plugin's own JSON, which no Schema limits. */
const limitProblems = (input: unknown): ReadonlyArray<Problem> =>
  ["config", "selector"].flatMap((path) => {
    const value = Predicate.hasProperty(input, path) ? input[path] : null
    if (isTooDeep(value)) return [{ path, message: tooDeep() }]
    const isLarge = jsonSize(value, MAX_DEFINITION_BYTES) > MAX_DEFINITION_BYTES
    return isLarge ? [{ path, message: tooLarge(MAX_DEFINITION_BYTES) }] : []
  })

/** Decodes a definition, and keeps the valid fields of an invalid one so that later checks can report on them too. */
export const decodeDefinition = <D>(schema: DefinitionSchema<D>, given: unknown): DecodedDefinition<D> => {
  // The values of a list are text, which `ListValues` makes of a bigint.
  const input = "values" in schema.fields ? given : withoutBigints(given)
  const whole = decodeConfig(schema, input)
  const problems = [...limitProblems(input), ...(Result.isFailure(whole) ? whole.failure : [])]
  if (Result.isSuccess(whole) && problems.length === 0)
    return { definition: whole.success, fields: whole.success, problems }
  if (typeof input !== "object" || input === null) return { definition: null, fields: {}, problems }
  const wrong = new Set(problems.map(({ path }) => path.split(".", 1)[0]))
  const readable = new Map(Object.entries(input).filter(([name]) => !wrong.has(name)))
  const fields = Object.entries(schema.fields).flatMap(([name, field]) => {
    const written = readable.has(name) ? { [name]: readable.get(name) } : {}
    const decoded = decodeConfig(Schema.Struct({ [name]: field }), written)
    return Result.isSuccess(decoded) ? Object.entries(decoded.success) : []
  })
  return { definition: null, fields: Object.fromEntries(fields) as Partial<D>, problems }
}
