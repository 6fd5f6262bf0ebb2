import { visible } from "../values.tsx"
import { labelOf } from "./schema.ts"

const textOf = (value: unknown): string => {
  if (typeof value !== "object" || value === null) return String(value)
  if (Array.isArray(value)) return value.map(textOf).join(", ")
  return Object.entries(value)
    .map(([key, inner]) => `${key}: ${textOf(inner)}`)
    .join(", ")
}

/** A plugin's config as items of `Facts`. */
export const configFacts = (config: unknown) =>
  Object.entries(config ?? {}).map(
    ([key, value]) => [labelOf(key), <code key={key}>{visible(textOf(value)) || "none"}</code>] as const,
  )
