import { bisect } from "../base/bisect.ts"
import type { Severity } from "./message.ts"

/** What tells which revision of its monitor made a stored match. */
export interface Provenance {
  /** The number of the match's row. A network's later matches have higher ones. */
  readonly pk: number
  /** The monitor's match revision, which an edit of its wording does not change. */
  readonly revision: string
}

/** A stored match, as far as its severity goes. */
export interface GradedMatch extends Provenance {
  readonly monitor: string
  /** Whether its gate made it critical. */
  readonly isCritical: boolean
}

export interface Revision {
  readonly matchRevision: string
  readonly severity: Severity
  /** Whether the gate of this revision of the monitor can make a match critical. */
  readonly escalates?: boolean
}

/** A revision of a monitor that was edited, disabled or deleted. */
export interface FormerRevision extends Revision {
  readonly network: string
  readonly monitor: string
  /** The number that orders this revision among those of its monitor. */
  readonly number: number
  /** The hash of its definition. */
  readonly revision: string
  /** The monitor's newest match when the revision ended. It is never below that of an earlier revision. */
  readonly untilPk: number
}

/**
 * The former revision that made a match, or undefined for the current one. A match whose revision a release before
 * 0.5.0 did not keep gets the oldest that is known.
 * @param former those of the match's monitor, in order
 */
export const formerRevisionOf = (
  former: ReadonlyArray<FormerRevision>,
  current: Revision | undefined,
  { pk, revision }: Provenance,
): FormerRevision | undefined => {
  const at = bisect(-1, former.length, (i) => former[i]!.untilPk >= pk)
  if ((former[at] ?? current)?.matchRevision === revision) return former[at]
  // The batch that was in flight, and the ends of its alerts, are stored after a revision has ended.
  const isOwn = (one: Revision | undefined) => one?.matchRevision === revision
  const earlier = former.findLast((one, i) => i < at && isOwn(one))
  // Of revisions that were recovered after an upgrade, only the last match is known.
  return earlier ?? former.find(isOwn) ?? (isOwn(current) ? undefined : former[at])
}
