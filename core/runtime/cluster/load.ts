/** What a network has done on this server so far, and the deliveries that wait now. */
export interface Work {
  readonly events: number
  readonly matches: number
  readonly waiting: number
}

export const IDLE_LOAD = 1

/** How much of each kind of work adds 1 to a network's load. Events and matches are per second. */
const UNIT: Work = { events: 200, matches: 50, waiting: 1_000 }

/**
 * The most waiting deliveries that count towards a load. The backlog of a sink that is down grows without causing more
 * work.
 */
const MAX_WAITING = 5_000

const SMOOTHING_MS = 30_000

/** Updates a load, an exponential moving average, with the work of the last `ms`. */
export const nextLoad = (load: number, before: Work, now: Work, ms: number): number => {
  if (ms <= 0) return load
  const done = (now.events - before.events) / UNIT.events + (now.matches - before.matches) / UNIT.matches
  const current = IDLE_LOAD + done / (ms / 1_000) + Math.min(now.waiting, MAX_WAITING) / UNIT.waiting
  return current + (load - current) * Math.exp(-ms / SMOOTHING_MS)
}
