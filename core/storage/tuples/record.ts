import type { SourceRecord } from "../../plugin/source.ts"

/** A source record, in column order. */
export type RecordTuple = readonly [key: string, value: string, primary: number, secondary: number]

export const toRecord = ([key, value, primary, secondary]: RecordTuple): SourceRecord => ({
  key,
  value,
  cursor: { primary, secondary },
})
