import type { Severity } from "../../../model/message.ts"
import type { Firings } from "../recent-counts.ts"

/* Tells a monitor that fires all the time from one that saw a deployment or an incident. */

const HOUR = 3_600_000
const DAY = 24 * HOUR

/** Firings in this many different hours are no single burst. */
const HABIT_HOURS = 6

/** The least that is a flood: a count, and a rate per day. */
const FLOOD: Readonly<Record<Severity, readonly [count: number, perDay: number]>> = {
  info: [25, 10],
  warning: [12, 3],
  critical: [25, 24],
}

/** A limited node may serve only seconds of blocks in time. So few firings are then a flood, at this rate per day. */
const TORRENT = { count: 3, perDay: 500 }

/** Since the first one, because the contract may be younger than the period. */
const perDay = ({ times, to }: Firings): number => (times.length * DAY) / Math.max(1, to - times[0]!)

const isHabit = ({ times }: Firings): boolean =>
  new Set(times.map((time) => Math.floor(time / HOUR))).size >= HABIT_HOURS

/** Whether it has been quiet for much longer than it fired. */
const isOver = ({ times, to }: Firings): boolean => to - times.at(-1)! > Math.max(HOUR, 3 * (times.at(-1)! - times[0]!))

const isTorrent = ({ times, from, to }: Firings): boolean =>
  from !== undefined && new Set(times).size >= TORRENT.count && times.length * DAY >= TORRENT.perDay * (to - from)

/** Whether it is better left out. What could not be counted is, unless it is an alarm. */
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
