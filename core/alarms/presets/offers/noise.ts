import type { Severity } from "../../../model/message.ts"
import type { Firings } from "../recent-counts.ts"

/* Tells a monitor that fires all the time from one that saw a deployment or an incident. */

const HOUR = 3_600_000
const DAY = 24 * HOUR

/** In how many different hours a monitor must fire for that to be a habit, and not a single burst. */
const HABIT_HOURS = 6

/** The least that is a flood: a count, and a rate per day. */
const FLOOD: Readonly<Record<Severity, readonly [count: number, perDay: number]>> = {
  info: [25, 10],
  warning: [12, 3],
  critical: [25, 24],
}

/**
 * The least that is a flood in a very short period, since a limited node may serve only seconds of blocks in time. For
 * example, 3 firings in 8 minutes are more than 500 a day.
 */
const TORRENT = { count: 3, perDay: 500 }

/** The firings per day, counted from the first one, because the contract may be younger than the period. */
const perDay = ({ times, to }: Firings): number => (times.length * DAY) / Math.max(1, to - times[0]!)

const isHabit = ({ times }: Firings): boolean =>
  new Set(times.map((time) => Math.floor(time / HOUR))).size >= HABIT_HOURS

/** Whether the counted period is too short to show a habit, although the chain is older. */
export const isBrief = (firings: Firings | null): boolean =>
  firings?.from !== undefined && firings.to - firings.from < HABIT_HOURS * HOUR

/** Whether a monitor has been quiet for over an hour, and for over three times as long as it fired. */
const isOver = ({ times, to }: Firings): boolean => to - times.at(-1)! > Math.max(HOUR, 3 * (times.at(-1)! - times[0]!))

const isTorrent = ({ times, from, to }: Firings): boolean =>
  from !== undefined && new Set(times).size >= TORRENT.count && times.length * DAY >= TORRENT.perDay * (to - from)

/**
 * Whether a monitor fires so often that it is better left out. If it could not be counted, only one of severity `info`
 * is.
 */
export const floods = (severity: Severity, firings: Firings | null): boolean => {
  if (firings === null) return severity === "info"
  if (severity !== "critical" && isTorrent(firings) && !isOver(firings)) return true
  const [count, rate] = FLOOD[severity] ?? FLOOD.warning
  if (firings.times.length < count || perDay(firings) < rate) return false
  return isHabit(firings) || (severity !== "critical" && !isOver(firings))
}

/** Whether a wider limit is worth trying. */
export const isNoisy = (severity: Severity, firings: Firings | null): boolean =>
  floods(severity, firings) || (firings !== null && isHabit(firings) && perDay(firings) >= 1)
