/* Numbers, times and ids as people read them. */

/** An integer divided by 10^`decimals`, with all its digits: `1,234.5`. */
export const formatAmount = (value: bigint, decimals = 0): string => {
  const digits = (value < 0n ? -value : value).toString().padStart(decimals + 1, "0")
  const point = digits.length - decimals
  let end = digits.length
  while (end > point && digits[end - 1] === "0") end--
  const whole = BigInt(digits.slice(0, point)).toLocaleString("en-US")
  return `${value < 0n ? "-" : ""}${whole}${end > point ? `.${digits.slice(point, end)}` : ""}`
}

/** @internal A number with separators, as in `1,234`. */
export const formatCount = (count: number): string => count.toLocaleString("en-US")

/** @internal A number with its noun, as in `1 match` or `1,234 matches`. */
export const counted = (count: number, one: string, many = `${one}s`): string =>
  `${formatCount(count)} ${count === 1 ? one : many}`

const DAY = 86_400_000
const UNITS = [
  ["d", DAY],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
  ["ms", 1],
] as const

/** @internal A duration such as `42 min`, `25 h` or `2 d 12 h`, with at most `parts` units. Days begin at two. */
export const formatDuration = (ms: number, parts: number = UNITS.length): string => {
  const shown: Array<string> = []
  let rest = ms
  for (const [unit, length] of UNITS) {
    if (rest < length || (length === DAY && ms < 2 * DAY)) continue
    shown.push(`${Math.floor(rest / length)} ${unit}`)
    rest %= length
  }
  return shown.slice(0, parts).join(" ") || "0 s"
}

/** A lag such as `12 blocks (2 min 24 s)`, or the part of it that is known. */
export const formatLag = (blocks: string | null, seconds: number | null): string | null => {
  const time = seconds ? formatDuration(seconds * 1000, 2) : null
  return blocks !== null && time !== null ? `${blocks} (${time})` : (blocks ?? time)
}

/** @internal A time in ms since 1970 as `2023-11-14 22:13:20 UTC`. */
export const formatTime = (ms: number): string => {
  const date = new Date(ms)
  return Number.isNaN(date.getTime()) ? `${ms} ms` : `${date.toISOString().slice(0, -5).replace("T", " ")} UTC`
}

/** Long hex as `0x7099…79C8`, and any other text as it is. Others can imitate the result, so show the whole too. */
export const shortHex = (text: string): string =>
  /^0x[0-9a-f]{17,}$/i.test(text) ? `${text.slice(0, 6)}…${text.slice(-4)}` : text
