import type { Alert } from "./sink-event.ts"

/** Says that somebody has seen one life of a match. */
export interface Acknowledgement {
  /** The actor, as the audit log names it. */
  readonly by: string
  /** When it was acknowledged, in ms since 1970. */
  readonly at: number
  readonly comment: string | null
}

/**
 * Whether a match is a resolution, or a reminder without a new event. It needs no acknowledgement besides that of its
 * firing match.
 */
export const isFollowUp = (alert: Alert | undefined): boolean =>
  alert !== undefined && (alert.status === "resolved" || (alert.reminder !== undefined && alert.update !== true))
