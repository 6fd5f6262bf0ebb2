import { Record } from "effect"
import type { EventShape, RecordType } from "../../model/fields.ts"
import { compileKey } from "../../rules/gates/key.ts"
import { compilePredicate } from "../../rules/predicate/predicate.ts"
import type { WrittenGate } from "../compile/gate.ts"

/* An expression uses only some fields if it still compiles without the others. */

const onlyAt = (record: RecordType, [first, ...rest]: ReadonlyArray<string>): RecordType => ({
  ...record,
  fields: Record.map(
    Record.filter(record.fields, (_, name) => name === first),
    (field) => (field.kind === "record" ? onlyAt(field, rest) : field),
  ),
})

/** Whether the key uses what a sample has measured, and not only what it is a sample of. */
const isMeasured = (by: string, shape: EventShape): boolean => {
  const lasting = new Set(["kind", "key", ...shape.identity])
  const fields = { ...shape.fields, fields: Record.filter(shape.fields.fields, (_, name) => lasting.has(name)) }
  return "problems" in compileKey(by, { ...shape, fields, listScope: { use: () => () => false } })
}

/** Whether a gate's key `by` is the only field that the predicate tests. A list can change, so it counts as another. */
const decides = (by: string, predicate: string, shape: EventShape): boolean =>
  /^[\w.]+$/.test(by) &&
  predicate.includes(by) &&
  "evaluate" in
    compilePredicate(predicate, { ...shape, fields: onlyAt(shape.fields, by.split(".")), listScope: undefined })

const warn = (advice: string) => [
  `gate.by: is a value that can change, so each new value fires an alert of its own, and the earlier ones never resolve; ${advice}`,
]

/**
 * Warns of an `edge` gate whose key is a value that can change. Only an event with the same key resolves an alert, and
 * none comes once the value has changed.
 */
export const changingKeyWarnings = (
  { type, by }: WrittenGate,
  predicate: string | null,
  shape: EventShape,
): ReadonlyArray<string> => {
  if (type !== "edge" || typeof by !== "string") return []
  if (shape.samples !== true) {
    const isTested = predicate !== null && decides(by.trim(), predicate, shape)
    return isTested ? warn("leave it out, or write a field that says whose value it is") : []
  }
  return isMeasured(by, shape)
    ? warn("key" in shape.fields.fields ? 'write "by": "key"' : "leave it out to get one alert")
    : []
}
