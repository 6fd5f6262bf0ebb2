/** The values of a match's column `late`. A backfilled match becomes a late one when the network finds it too. */
export const LATENESS = { live: 0, late: 1, backfilled: 2 } as const

export const latenessOf = ({ late, backfill }: { readonly late: boolean; readonly backfill?: unknown }): number => {
  if (backfill !== undefined) return LATENESS.backfilled
  return late ? LATENESS.late : LATENESS.live
}
