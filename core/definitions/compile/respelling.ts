/*
 * Decides whether an edit of a monitor only changes its spelling, such as an address that gains its checksum.
 *
 * A match revision is a hash of the monitor as it was written, and gates, alerts and backfills are stored under it. So a
 * respelled monitor keeps the stored revision, which is then no longer the hash of its definition. In doubt, two spellings
 * count as different, because a monitor that keeps its revision also goes on running in its earlier compiled form.
 */
import { isDeepStrictEqual } from "node:util"
import { Array as Arrays, Predicate, Record, Result, Struct } from "effect"
import { type EventShape, fieldTypeAt } from "../../model/fields.ts"
import { MATCHING_KEYS } from "../../model/matching-keys.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { unshared } from "../../model/shared-json.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"
import { resolveGate } from "../../rules/gates/resolve-gate.ts"
import { canonicalExpression } from "../../rules/predicate/canonical.ts"
import type { StoredMonitor } from "../../storage/stored.ts"
import { isGateExpression } from "./gate.ts"
import { readSelector, withoutWording } from "./monitor.ts"

/**
 * A part of a selector in one spelling. A key that is named like a field of type address, or is `address`, filters by a set
 * of addresses. Of other keys, only those at the top are compared loosely, because nested ones can be a call's arguments.
 */
const canonicalSelector = (part: unknown, shape: EventShape, path: ReadonlyArray<string> = []): unknown => {
  if (Predicate.isObject(part)) return Record.map(part, (value, key) => canonicalSelector(value, shape, [...path, key]))
  const isSet = path.at(-1) === "address" || fieldTypeAt(shape.fields, path)?.kind === "address"
  if (!isSet && path.length > 1) return part
  const values = Arrays.ensure(part).map((value) => (typeof value === "string" && shape.address.parse(value)) || value)
  return isSet ? new Set(values) : values
}

/** What a monitor selects, in one spelling. Null if its selector is invalid. */
const selectionOf = (plugin: SourcePlugin, { selector, predicate, gate }: MonitorDefinition) => {
  const read = readSelector(plugin, selector)
  if (Result.isFailure(read)) return null
  const { shape } = read.success
  const ofGate = (value: unknown, key: string) =>
    typeof value === "string" && isGateExpression(key) ? canonicalExpression(value, shape) : value
  return {
    selector: canonicalSelector(withoutWording(unshared(selector), shape.wordingKeys), shape),
    predicate: predicate && canonicalExpression(predicate, shape),
    gate: gate && Record.map<string, unknown, unknown>({ ...resolveGate(gate) }, ofGate),
  }
}

/** The match revision of the stored monitor, if a definition selects the same events through the same gate. */
export const keptRevision = (
  plugin: SourcePlugin,
  stored: StoredMonitor | undefined,
  definition: MonitorDefinition,
): string | undefined => {
  if (stored?.definition.network !== definition.network) return undefined
  const before = stored.definition
  const after = definition
  if (isDeepStrictEqual(Struct.pick(before, MATCHING_KEYS), Struct.pick(after, MATCHING_KEYS)))
    return stored.matchRevision
  const selection = selectionOf(plugin, after)
  return selection !== null && isDeepStrictEqual(selection, selectionOf(plugin, before))
    ? stored.matchRevision
    : undefined
}
