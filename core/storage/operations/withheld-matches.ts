/* The matches that a backfill has not sent to a sink that may lack them. */

const DOUBTS = ["PRUNED", "RESTORED", "NETWORK_DELETED", "DISCARDED", "EDITED", "RENAMED"] as const

/** Why it is unknown whether a sink has a match. */
export type Doubt = (typeof DOUBTS)[number]

/** Why a backfill with `again` cannot repeat a match or a retraction. */
type RepeatObstacle = "prunedMatch" | "prunedRetraction" | "deadRetraction" | "returnedMatch" | "returningMatch"

/** Why a match is not sent even on request. */
export type Obstacle = "deadLetter" | "openAlert" | "earlierRevision" | "beforeStart" | RepeatObstacle

export const isDoubt = (reason: string): reason is Doubt => DOUBTS.some((doubt) => doubt === reason)

export interface WithheldMatch<Reason = Doubt | Obstacle> {
  readonly id: string
  /** The primary of the match. */
  readonly block: number
  readonly sink: string
  readonly reason: Reason
}

export type MatchForSink = Omit<WithheldMatch, "reason">

export type UnknownMatch = WithheldMatch<Doubt>

/** Whether the sink may have the event under another id, so that no receiver would recognise a repeat. */
export const mayHaveOtherId = (reason: Doubt): boolean => reason === "EDITED" || reason === "RENAMED"

export interface Withheld {
  /** The first matches of which it is unknown whether a sink has them. A match counts once for each sink. */
  readonly unknown: ReadonlyArray<UnknownMatch>
  readonly unknownCount: number
  /** The first primary with each obstacle. */
  readonly obstacles: Readonly<Partial<Record<Obstacle, number>>>
}

export const NOTHING_WITHHELD: Withheld = { unknown: [], unknownCount: 0, obstacles: {} }

const MAX_LISTED = 1000

export const addWithheld = (before: Withheld, matches: ReadonlyArray<WithheldMatch>): Withheld => {
  // A block may be read again after a restart.
  const listed = new Set(before.unknown.map(({ id, sink }) => `${id} ${sink}`))
  const added: Array<UnknownMatch> = []
  const obstacles = { ...before.obstacles }
  for (const { reason, ...match } of matches) {
    if (!isDoubt(reason)) obstacles[reason] ??= match.block
    else if (!listed.has(`${match.id} ${match.sink}`)) added.push({ ...match, reason })
  }
  const unknown = [...before.unknown, ...added].slice(0, MAX_LISTED)
  return { unknown, unknownCount: before.unknownCount + added.length, obstacles }
}
