/** A balance at a time in ms. Null is a gap in the line. */
export interface Balance {
  readonly time: number
  readonly value: string | null
}

/**
 * Joins a monitor's stored balances with those that the matches of a loss tell, peaks first. The matches know both ends
 * of the fall, so the line between them is never broken. `isBridged` says that it crosses a gap there.
 */
export const lineOfLoss = (
  stored: ReadonlyArray<Balance>,
  told: ReadonlyArray<Balance>,
  fall: { readonly from: number; readonly to: number },
) => {
  // A reminder repeats a reading, and on a fast chain two readings can have the same time.
  const distinct = new Map(told.map((point) => [`${point.time} ${point.value}`, point])).values()
  const times = new Set(told.map(({ time }) => time))
  const others = stored.flatMap(({ time, value }, i): ReadonlyArray<Balance> => {
    // A gap may have the time of either neighbour. With the earlier one's, it is sorted between them.
    if (value === null) return stored[i - 1]?.value == null ? [] : [{ time: stored[i - 1]!.time, value }]
    return times.has(time) ? [] : [{ time, value }]
  })
  const all = [...distinct, ...others].toSorted((a, b) => a.time - b.time)
  const points = all.filter(({ time, value }) => value !== null || time < fall.from || time >= fall.to)
  return { points, isBridged: points.length < all.length }
}
