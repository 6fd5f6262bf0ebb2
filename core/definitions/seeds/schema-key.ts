/* `$schema` tells an editor how to check a seed. It is no part of the definition. */
import { Record } from "effect"
import type { SeedDocument } from "./document.ts"

type Written = Readonly<Record<string, unknown>>

const hasSchemaKey = (seed: Written): boolean => typeof seed["$schema"] === "string"

export const withoutSchemaKey = (seed: Written): Written => (hasSchemaKey(seed) ? Record.remove(seed, "$schema") : seed)

/**
 * The text of one JSON object without its `$schema`. Adding that key then keeps the seed's hash, whose change would
 * undo edits through the API.
 */
export const textWithoutSchemaKey = (text: string, { value, offsetOf }: SeedDocument): string => {
  if (!hasSchemaKey(value as Written)) return text
  const start = offsetOf(["$schema"])! + (text.startsWith("\uFEFF") ? 1 : 0)
  const before = text.slice(0, start).replace(/"\$schema"\s*:\s*$/, "")
  const after = text.slice(start).replace(/^"(?:[^"\\]|\\.)*"/, "")
  const trimmed = before.trimEnd()
  return trimmed.endsWith(",") ? trimmed.slice(0, -1) + after : before + after.replace(/^\s*,\s*/, "")
}
