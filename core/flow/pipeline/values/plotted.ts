import { revisionOf } from "../../../model/canonical.ts"
import type { AddressFormat, Fields, FieldType, FieldValue, RecordType } from "../../../model/fields.ts"

/** Which numbers of a monitor's samples are kept. */
export interface Plotted {
  /**
   * Identifies what the numbers mean. A stored history with another revision is about something else. So a changed
   * selector starts a new history, unless only `decimals` or `unit` changed.
   */
  readonly revision: string
  readonly paths: ReadonlyArray<ReadonlyArray<string>>
  /** Writes a member's key as its events do. */
  readonly showKey: (key: string) => string
}

/** How many numbers of a sample are kept, which bounds the size of a history. Numbers in lists are never kept. */
const MAX_NUMBERS = 16

const numbersIn = (type: FieldType | undefined, path: ReadonlyArray<string>): Plotted["paths"] => {
  if (type?.kind === "record")
    return Object.entries(type.fields).flatMap(([name, part]) => numbersIn(part, [...path, name]))
  return type?.kind === "int" || type?.kind === "number" || type?.kind === "double" ? [path] : []
}

/**
 * Chooses the numbers to plot: the first 16 in or below a field of the samples. Undefined if there are none.
 * @param subject what decides the meaning of the numbers
 */
export const plottedIn = (
  { fields }: RecordType,
  field: string | ReadonlyArray<string>,
  address: AddressFormat,
  subject: unknown,
): Plotted | undefined => {
  const paths = numbersIn({ kind: "record", fields }, [])
    .filter((path) => [field].flat().every((name, i) => path[i] === name))
    .slice(0, MAX_NUMBERS)
  const showKey = fields["key"]?.kind === "address" ? address.format : String
  return paths.length === 0 ? undefined : { revision: revisionOf({ subject, paths }), paths, showKey }
}

export const numberAt = (fields: Fields, path: ReadonlyArray<string>): string | null => {
  const value = path.reduce<FieldValue | undefined>((part, name) => (part as Fields | null)?.[name], fields)
  return typeof value === "bigint" || Number.isFinite(value) ? String(value as bigint | number) : null
}

export const memberKeyOf = ({ key }: Fields): string => (key === undefined || typeof key === "object" ? "" : `${key}`)
