/** The unit in which a time would be recent, if that is not milliseconds. Smaller times are left to chains for tests. */
const otherUnitOf = (time: number): string | null => {
  if (time >= 1e17) return "nanoseconds"
  if (time >= 1e14) return "microseconds"
  return time >= 1e9 && time < 1e10 ? "seconds" : null
}

export type Timed = ReadonlyArray<{ readonly time?: number | null | undefined }>

/**
 * Warns of the first event or block whose time seems not to be in milliseconds; null if there is none. For example,
 * 1,800,000,000 is January 1970 in milliseconds, but 2027 in seconds.
 */
export const timeUnitWarning = (timed: Timed): string | null => {
  for (const { time } of timed) {
    const unit = otherUnitOf(time ?? 0)
    if (unit !== null)
      return `the source gave the time ${time}, which looks like ${unit}, so the times of matches and the windows of gates are wrong; make its plugin give \`time\` in milliseconds since 1970`
  }
  return null
}
