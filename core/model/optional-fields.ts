import type { FieldType } from "./fields.ts"

const ABSENCE_FIELDS = ["since", "opened"]

function* namesIn(type: FieldType, areAllOptional: boolean): Generator<string> {
  if (type.kind === "list") yield* namesIn(type.items, false)
  if (type.kind !== "record") return
  for (const [name, field] of Object.entries(type.fields)) {
    if (areAllOptional || field.optional === true) yield name
    // A field of null is undefined too.
    yield* namesIn(field, field.optional === true)
  }
  for (const form of Object.values(type.forms ?? {})) yield* namesIn(form, true)
}

/**
 * The names of the fields that an event may lack, at any depth: the optional ones, and those of only some of its forms.
 * @param hasAbsences whether an event may also report an absence, which has fields of its own and lacks the others
 */
export const optionalNamesIn = (type: FieldType, hasAbsences: boolean): ReadonlyArray<string> => [
  ...new Set([...namesIn(type, hasAbsences), ...(hasAbsences ? ABSENCE_FIELDS : [])]),
]
