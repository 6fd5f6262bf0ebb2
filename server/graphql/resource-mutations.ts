/* Defines the put and the update of a kind of resource, with both inputs from one list of fields. */
import type { InputRef, InputType, OutputType } from "@pothos/core"
import { Effect, Record, String as Strings } from "effect"
import type { DefinedKind } from "../../core/definitions/for-server.ts"
import type { PlainObject } from "../../core/model/for-server.ts"
import { type PutOptions, Resources } from "../../core/services/for-server.ts"
import type { Scope } from "../access/caller.ts"
import { builder } from "./builder.ts"
import { type ResourceInput, toDefinition, toUpdate } from "./definition.ts"
import type { EngineError } from "./errors.ts"
import { defined, type InputFields } from "./input.ts"
import { arg, mutation, type Types } from "./mutation.ts"
import type { Verb } from "./plugin-inputs/input-types.ts"

type FieldType = InputType<Types> | [InputType<Types>]

/** A field of an input. `required` and `defaultValue` hold only in a put. */
export interface InputField {
  readonly type: FieldType
  /** The field's type in an update, if that differs. With null, an update lacks the field. */
  readonly updateType?: FieldType | null
  readonly description: string
  readonly required?: true
  readonly defaultValue?: boolean | number
}

type Fields = Readonly<Record<string, InputField>>

// Pothos infers the shape of an input only from fields that are written out. Core checks every key again.
const inputType = (name: string, description: string, fields: Fields) =>
  builder.inputType(name, {
    description,
    fields: (t) => Record.map(fields, (field) => t.field({ required: false, ...field })),
  }) as unknown as InputRef<ResourceInput>

const forUpdate = (fields: Fields): Fields =>
  Object.fromEntries(
    Object.entries(fields).flatMap(([name, { type, updateType = type, description }]) =>
      updateType === null ? [] : [[name, { type: updateType, description, ...(name === "id" && { required: true }) }]],
    ),
  )

/** Defines `NAMEInput` for puts, and `NAMEUpdateInput` for updates, which has no defaults and requires only `id`. */
export const inputTypes = (name: string, description: string, fields: Fields, updateDescription = description) => ({
  type: inputType(`${name}Input`, description, fields),
  updateType: inputType(`${name}UpdateInput`, updateDescription, forUpdate(fields)),
})

/** The fields with which a network or sink names its plugin as seed files do. */
export const pluginFields = (example: string): Record<"module" | "config", InputField> => ({
  module: { type: "String", description: `Instead of \`plugin\`: the plugin's name, such as \`${example}\`.` },
  config: {
    type: "JSON",
    description: "Instead of `plugin`: the plugin's config as JSON. Secrets are references: `env:NAME`, `file:PATH`.",
  },
})

const MERGING =
  "An omitted key stays, null resets it, objects merge, and lists are replaced. So `{}` changes nothing: to clear a key, set it to null, as in `match: { severity: null }` or `config: { headers: null }`."

const REPLACED_WHOLE: Partial<Record<DefinedKind, string>> = {
  network: "Another plugin replaces the whole config.",
  sink: "Another plugin replaces the whole config.",
  monitor: "Another kind of selector or type of gate replaces that part whole.",
}

interface Resource<Definition> {
  readonly kind: DefinedKind
  readonly scope: Scope
  readonly type: OutputType<Types>
  /** What else happens when the resource is changed. */
  readonly note?: string
  readonly fields: InputFields<Omit<Definition, "id">, InputField>
  /** Completes the definition of a put. */
  readonly beforePut?: (definition: PlainObject) => Effect.Effect<PlainObject, EngineError, Resources>
}

type Save = (input: unknown, options: PutOptions) => Effect.Effect<unknown, EngineError>

/** Defines the mutations `putKIND` and `updateKIND`, and returns the input type of the put. */
export const resourceMutations = <Definition>(resource: Resource<Definition>) => {
  const { kind, scope, type, note, fields, beforePut = Effect.succeed } = resource
  const name = Strings.capitalize(kind)
  const whole = `The ${kind}'s complete definition.`
  const part = `The id of the ${kind}, and the keys to change.`
  const all: Fields = {
    id: {
      type: "ID",
      required: true,
      description: "Its name: 1 to 128 letters, digits, '-', '_' or '.', starting with a letter or digit.",
    },
    ...fields,
    ifRevision: {
      type: "String",
      description: `CONFLICT unless the stored ${kind} has this revision. With "", a put only creates.`,
    },
    validateOnly: {
      type: "Boolean",
      defaultValue: false,
      description: "Validates the input and returns the result without storing it.",
    },
  }
  const inputs = inputTypes(name, whole, all, `${part} ${MERGING}`)
  const sentences = (...texts: ReadonlyArray<string | undefined>) =>
    [...texts, note, "Invalid input returns INVALID with its problems."].filter(Boolean).join(" ")
  const save = (verb: Verb, { ifRevision, validateOnly }: ResourceInput) =>
    Effect.flatMap((definition: PlainObject) =>
      Resources.use((resources) => {
        const method: Save = resources[`${verb}${name}`]
        return method(definition, defined({ ifRevision, validateOnly }))
      }),
    )

  mutation(`put${name}`, {
    scope,
    type,
    description: sentences(
      `Creates a ${kind}, or replaces everything in the stored one: an omitted key returns to its default.`,
      `To change only some keys, use \`update${name}\`.`,
    ),
    args: { input: arg({ type: inputs.type, description: whole }) },
    resolve: ({ input }, context) =>
      toDefinition(context, kind, input).pipe(Effect.flatMap(beforePut), save("put", input)),
  })
  mutation(`update${name}`, {
    scope,
    type,
    description: sentences(`Changes some keys of a stored ${kind}.`, MERGING, REPLACED_WHOLE[kind]),
    args: { input: arg({ type: inputs.updateType, description: part }) },
    resolve: ({ input }, context) => toUpdate(context, kind, input).pipe(save("update", input)),
  })
  return inputs.type
}
