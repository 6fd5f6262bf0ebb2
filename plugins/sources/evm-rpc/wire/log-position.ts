import type { Cursor } from "../../../../core/plugin/index.ts"

/** The cursor's `secondary` for log 0. Lower values are for the block and its transactions. */
export const FIRST_LOG = 2 ** 20

export interface LogPosition {
  readonly block: number
  readonly index: number
}

export const cursorOfLog = ({ block, index }: LogPosition): Cursor => ({
  primary: block,
  secondary: FIRST_LOG + index,
})

export const positionOf = ({ primary, secondary }: Cursor): LogPosition => ({
  block: primary,
  index: secondary - FIRST_LOG,
})

export const isBefore = (a: LogPosition, b: LogPosition): boolean =>
  a.block < b.block || (a.block === b.block && a.index < b.index)
