import { Predicate, Schema } from "effect"
import { errorText } from "../../base/error-text.ts"
import { guardDefinition } from "../guard/definition.ts"
import type { AnyPlugin } from "../contract/sink.ts"
import { isSecretReference } from "../secrets.ts"

/** What the default export of a plugin must be. */
export const remedy = "it must be what SourcePlugin.make({...}) or SinkPlugin.make({...}) returns"

/**
 * Returns `value` as a plugin, or everything that is wrong with it. `subject` names the value in messages (`the default
 * export`). The check is structural, so a plugin built with another copy of this package passes.
 */
export const checkPlugin = (value: unknown, subject: string): AnyPlugin | { readonly reason: string } => {
  try {
    const plugin = checkMembers(value, subject)
    return "reason" in plugin || plugin.kind !== "source" ? plugin : guardDefinition(plugin)
  } catch (error) {
    return { reason: `${subject} cannot be read: ${errorText(error)}` }
  }
}

const checkMembers = (value: unknown, subject: string): AnyPlugin | { readonly reason: string } => {
  if (typeof value !== "object" || value === null)
    return { reason: `${subject} is ${typeof value === "object" ? "null" : article(typeof value)}; ${remedy}` }
  const plugin = value as { readonly [key: string]: unknown }
  const kind = plugin["kind"]
  if (kind !== "source" && kind !== "sink" && kind !== "extension")
    return { reason: `${subject} has no kind "source" or "sink"; ${remedy}` }
  const faults = [
    ...fault(
      isName(plugin["name"]),
      "name must be 1 to 160 letters, digits, '-', '_', '.' or ':', starting with a letter or digit",
    ),
    ...(kind === "extension" ? extensionFaults(plugin) : builderFaults(plugin)),
    ...(kind === "source" ? sourceFaults(plugin) : []),
  ]
  return faults.length === 0
    ? (value as AnyPlugin)
    : { reason: `the ${kind} plugin is incomplete: ${faults.join("; ")}` }
}

const article = (type: string): string => (type === "undefined" ? type : `a ${type}`)

const builderFaults = (plugin: { readonly [key: string]: unknown }): ReadonlyArray<string> => [
  ...fault(Schema.isSchema(plugin["config"]), "config must be a Schema"),
  ...fault(isStrings(plugin["sensitive"]), "sensitive must be a list of paths, like url or headers.*"),
  ...fault(typeof plugin["make"] === "function", "make must be a function"),
]

const extensionFaults = ({ secrets, ...plugin }: { readonly [key: string]: unknown }): ReadonlyArray<string> => [
  ...fault(isName(plugin["extends"]), "extends must be the name of a source plugin"),
  ...fault(typeof plugin["signature"] === "string", "signature must be a string"),
  ...(Predicate.isObject(secrets)
    ? Object.entries(secrets).flatMap(([name, value]) =>
        fault(
          typeof value === "string" && isSecretReference(value),
          `secrets.${name} must be a reference: env:NAME or file:PATH`,
        ),
      )
    : ['secrets must be an object, such as { apiKey: "env:API_KEY" }']),
]

const sourceFaults = (plugin: { readonly [key: string]: unknown }): ReadonlyArray<string> => {
  const address = plugin["address"] as { readonly [key: string]: unknown } | null | undefined
  return [
    ...fault(Schema.isSchema(plugin["selector"]), "selector must be a Schema"),
    ...fault(isStrings(plugin["fixed"]), "fixed must be a list of names of config fields"),
    ...fault(typeof plugin["describe"] === "function", "describe must be a function"),
    ...fault(
      typeof address?.["parse"] === "function" && typeof address["format"] === "function",
      "address must have the functions parse and format",
    ),
    ...fault(isOptionalCount(plugin["sinceMargin"], 0), "sinceMargin must be an integer of 0 or more"),
    ...fault(isOptionalCount(plugin["journalDepth"], 1), "journalDepth must be an integer of 1 or more"),
  ]
}

const fault = (holds: boolean, message: string): ReadonlyArray<string> => (holds ? [] : [message])

const isName = (value: unknown): boolean =>
  typeof value === "string" && /^[A-Za-z0-9][A-Za-z0-9._:-]{0,159}$/.test(value)

const isOptionalCount = (value: unknown, least: number): boolean =>
  value === undefined || (Number.isSafeInteger(value) && (value as number) >= least)

const isStrings = (value: unknown): boolean =>
  Array.isArray(value) && value.every((element) => typeof element === "string")
