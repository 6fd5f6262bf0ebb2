/* Reads the limits of a monitor of `funds-leaving` from its definition, because a stored monitor may have older ones than its preset. */
import { durationMs, formatDuration, type GuardedHolding, type MonitorRules } from "../../core/plugin/index.ts"
import { LEVELS } from "./fall-levels.ts"

/** Matches what `Percent.isReachedBy` writes for the fall within the window, as `(highest.fall) * 100 >= highest.value * 20`. */
const SHARE = /\(highest(?:\.\w+)?\.fall\) \* (\d+) >= highest(?:\.\w+)?\.value \* (\d+)/

const fall = (percent: number, time: string) => `a fall of ${percent} % within ${formatDuration(durationMs(time))}`

/**
 * Says at which loss a monitor warns, and at which it pages. It gives neither if the predicate has no known form.
 *
 * @param critical the loss at which a monitor with two levels pages, if that is not simply half of the balance
 */
export const limitsOf = (
  { selector, predicate, severity, hasLevels }: MonitorRules,
  critical?: (half: string) => string,
): Pick<GuardedHolding, "warnsAt" | "pagesAt"> => {
  const [, whole, part] = SHARE.exec(predicate) ?? []
  const { window, long_window: longWindow = window } = selector
  if (whole === undefined || typeof window !== "string" || typeof longWindow !== "string") return {}
  const reported = fall((Number(part) * 100) / Number(whole), window)
  const half = fall(LEVELS.critical, longWindow)
  if (hasLevels) return { warnsAt: reported, pagesAt: critical?.(half) ?? half }
  if (severity !== "critical") return { warnsAt: reported }
  return { pagesAt: longWindow === window ? reported : `${reported}, or ${half}` }
}
