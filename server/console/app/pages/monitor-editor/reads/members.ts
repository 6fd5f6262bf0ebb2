import type { JsonSchema } from "../../../ui/schema-form/schema.ts"
import { pick } from "../draft.ts"

const FORMS = {
  "Value of a list": ["list"],
  "Contract of a factory": ["factory"],
  "Result of a function": ["address", "function", "args"],
  "Result of a plugin": ["plugin", "args"],
  "Call in a queue": ["queue", "address", "trusted"],
}

/** The schema of `each` has one object for all ways to name the members. A form asks first which way it is. */
export const membersSchema = (each: JsonSchema): JsonSchema => {
  const reference = each.anyOf?.find(({ properties }) => properties !== undefined)
  if (reference === undefined) return each
  const forms = Object.entries(FORMS).map(([title, keys]) => ({
    ...reference,
    title,
    properties: pick(reference.properties!, (key) => keys.includes(key)),
  }))
  return { ...each, anyOf: [...forms, ...each.anyOf!.filter((member) => member !== reference)] }
}
