const RFC_3339 = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:?\d\d)$/

/** What `parseTime` may accept, as a pattern of JSON Schema, which has no flags. */
export const TIME_PATTERN = `^\\s*${RFC_3339.source.slice(1, -1).replace("T", "Tt").replace("Z", "[Zz]")}\\s*$`

/**
 * @internal Reads an ISO 8601 time with its zone, in ms since 1970. It is null for anything else. `Date.parse` would take 30
 * February for a day in March, and a time without a zone for one in the server's.
 */
export const instantMs = (text: string): number | null => {
  try {
    return Temporal.Instant.from(text).epochMilliseconds
  } catch {
    return null
  }
}

/** Reads an RFC 3339 time, whose seconds may be omitted. One without a zone would depend on the server, and is null. */
export const parseTime = (text: string): Date | null => {
  const [, day, time, zone] = RFC_3339.exec(text.trim().toUpperCase()) ?? []
  const date = new Date(instantMs(`${day}T${time}${zone}`) ?? Number.NaN)
  const year = date.getUTCFullYear()
  return year >= 0 && year <= 9999 ? date : null
}

const MONTHS = "JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER".split(" ")

const twoDigits = (value: number | string): string => String(value).padStart(2, "0")

/**
 * Rewrites a pasted day or time for `parseTime`, and adds no zone. PostgreSQL prints `2026-01-31 14:30:11+00`, and
 * Etherscan `3 days ago (Jan-31-2026 02:30:11 PM +UTC)`.
 */
export const normaliseTime = (text: string): string =>
  text
    .trim()
    .toUpperCase()
    .replace(/^[\w ]+ AGO \((.*)\)$/, "$1")
    .replace(/^([A-Z]{3,})[- ](\d\d?)(?:-|,? )(\d{4})(?:,| AT)?/, (_, name: string, day: string, year: string) =>
      [year, MONTHS.findIndex((month) => month.startsWith(name)) + 1, day].map(twoDigits).join("-"),
    )
    .replace(/ (\d:)/, " 0$1")
    .replace(
      / (0[1-9]|1[0-2])(:[\d:.]+) ?([AP])M/,
      (_, hour: string, rest: string, half: string) =>
        ` ${twoDigits((Number(hour) % 12) + (half === "P" ? 12 : 0))}${rest}`,
    )
    .replace(/(:\d\d(?:\.\d+)? ?[+-]\d\d)$/, "$1:00")
    .replace(/ ?\+?UTC$/, "Z")
