/*
 * What keeps a network or a sink from its work, as data. Code decides by `code`. Only `textOf` makes the sentence that
 * views and health checks show as `error`, and nothing reads that sentence again.
 */

export const conditionCodes = [
  /** The network has no enabled monitor. This is no fault. */
  "network_idle",
  /** The network cannot run as it is defined. */
  "network_failed",
  /** The network is paused, because matches of a monitor that has moved would be delivered again. */
  "network_repeats",
  /** The network's source fails, and tries again. */
  "network_error",
  /** The network starts anew after an unexpected failure. */
  "network_restarting",
  /** The network waits for the condition's `sink`. */
  "network_held",
  /** After a restore, the network waits until the condition's `sink` accepts a reset. */
  "reset_refused",
  /** The network waits for the database. */
  "storage_error",
  /** The `server` that owns the network does not answer. */
  "owner_silent",
  "sink_failed",
  "sink_paused",
  /** Every delivery fails until somebody acts. */
  "sink_blocked",
] as const

export type ConditionCode = (typeof conditionCodes)[number]

export interface Condition {
  readonly code: ConditionCode
  /** The reason, in the words of the plugin, database or operator that gave it. */
  readonly detail?: string
  readonly sink?: string
  /** The server of a cluster on which the condition holds. */
  readonly server?: string
  /** A description of the rollback that the condition delays. */
  readonly rollback?: string
  /** The reason for the pause, if a sink that has failed is also paused. */
  readonly paused?: string
}

const pausedBecause = (reason: string): string => `${reason}; call resumeSink to resume it`

const statementOf = ({ code, detail = "", sink, server, paused }: Condition): string => {
  switch (code) {
    case "network_idle":
      return "waits for an enabled monitor"
    case "network_repeats":
      return `${detail}. Do not resume the network`
    case "network_held":
      return `waits for sink ${sink}: ${detail}`
    case "reset_refused":
      return `waits until sink ${sink} accepts a reset, or "resets" is turned off: ${detail}`
    case "owner_silent":
      return `its owner, server ${server}, does not answer; check that server`
    case "sink_paused":
      return pausedBecause(detail)
    default: {
      const where = server === undefined ? "" : `on server ${server}: `
      return where + (paused === undefined ? detail : `${detail} (and paused: ${pausedBecause(paused)})`)
    }
  }
}

export const textOf = (condition: Condition): string =>
  condition.rollback === undefined ? statementOf(condition) : `${condition.rollback}: ${statementOf(condition)}`

/** The `error` of a resource with these conditions, of which the first is the most important. */
export const errorFrom = ([first]: ReadonlyArray<Condition>): string | null =>
  first === undefined ? null : textOf(first)

/** One condition, or none if there is no reason for it. */
export const because = (code: ConditionCode, detail: string | null): ReadonlyArray<Condition> =>
  detail === null ? [] : [{ code, detail }]
