const UNITS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

export const DURATION = /^(\d+)(ms|s|m|h|d)$/

/** @internal The milliseconds of a duration such as `90s` or `25h`; NaN if the text is none. */
export const durationMs = (text: string): number => {
  const [, count, unit] = DURATION.exec(text) ?? []
  return Number(count) * UNITS[unit as keyof typeof UNITS]
}

const PERIOD_UNITS: Readonly<Record<string, number>> = { ...UNITS, min: UNITS.m, w: 7 * UNITS.d }

/**
 * The milliseconds of a period that a user types, such as `90s`, `1w`, `1h30m` or `7 min`; NaN if the text is none. It
 * accepts more forms than `durationMs`, because such a period is not stored.
 */
export const shortPeriodMs = (text: string): number => {
  let sum = 0
  const rest = text.trim().replaceAll(/(\d+) ?([a-z]+) ?/gy, (_, count: string, unit: string) => {
    sum += Number(count) * (PERIOD_UNITS[unit] ?? NaN)
    return ""
  })
  return rest === "" && text.trim() !== "" ? sum : NaN
}

const UNIT_WORD = /(?<![a-z])(?:sec(?:ond)?s?|min(?:ute)?s?|h(?:ou)?rs?|days?|weeks?|[shdw])(?![a-z]),?/gi

/** The milliseconds of a period whose units may also be words, such as `2 days`. `1M` may be a month, and is NaN. */
export const periodMs = (text: string): number =>
  shortPeriodMs(text.replaceAll(UNIT_WORD, (word) => word[0]!.toLowerCase()))
