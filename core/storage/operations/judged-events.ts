/* Replaces the dead letters of an event that could not be judged with what a second look at it has found. */
import { type Emission, emissionOf, type NewMatch } from "../../rules/gates/emission.ts"
import { isUnjudged } from "../letter-reason.ts"
import { all, type Queries, run } from "../queries.ts"
import { anyOf, sql } from "../sql.ts"
import { backfillRecipientSql } from "./backfill-recipients.ts"
import { matchRemovalSql } from "./match-removal.ts"
import { newestLives } from "./newest-lives.ts"
import { isDeadLetter, recipientsOf } from "./recipients.ts"

export interface JudgedEvent extends Pick<NewMatch, "id" | "cursor"> {
  /** The event's match, or null if it does not match. With `failure`, it still cannot be judged. */
  readonly match: NewMatch | null
}

export const judgedSql = {
  reasonsOf: sql`SELECT seq, reason FROM deliveries WHERE seq ${anyOf("$1")}`,
  setReason: sql`UPDATE deliveries SET reason = $2 WHERE seq ${anyOf("$1")}`,
}

interface Replacement {
  /** The match, if its row was removed. It then passes its gate and enters the feed like any late match. */
  readonly matches: ReadonlyArray<NewMatch>
  /** The deliveries of a match that keeps its row, because a sink was sent it unjudged. */
  readonly emissions: ReadonlyArray<Emission>
}

const NOTHING: Replacement = { matches: [], emissions: [] }

/**
 * Replaces the dead letters of an unjudged event with its verdict. A match goes to the sinks that still have such a
 * letter. Its row is canonical, so it needs no hash.
 */
export function* replaceJudged(network: string, judged: JudgedEvent | undefined): Queries<Replacement> {
  const stored = judged && (yield* newestLives(network, [judged])).get(judged.id)
  if (judged === undefined || stored === undefined || stored.isEnded) return NOTHING
  const { pk, life } = stored
  const recipients = (yield* recipientsOf(network, [{ pk, keptAt: judged.cursor.primary }]))(pk)
  const seqsOf = (rows: typeof recipients) => rows.map(({ seq }) => seq)
  const dead = recipients.filter((one) => isDeadLetter(one) && one.isUnattempted)
  // Another replay may have judged it meanwhile, and a throttle may have refused the match.
  const reasons = new Map(yield* all<[number, string]>(judgedSql.reasonsOf, seqsOf(dead)))
  const letters = dead.filter(({ seq }) => isUnjudged({ attempts: 0, reason: reasons.get(seq)! }))
  if (letters.length === 0) return NOTHING
  if (judged.match?.failure !== undefined) {
    yield* run(judgedSql.setReason, seqsOf(letters), judged.match.failure)
    return NOTHING
  }
  const match = judged.match && { ...judged.match, sinks: letters.map(({ sink }) => sink) }
  const isKept = recipients.some(({ state, isUnattempted }) => !isUnattempted && state !== "silenced")
  yield* run(matchRemovalSql.deleteDeliveries, seqsOf(isKept ? letters : recipients))
  if (!isKept) {
    yield* run(matchRemovalSql.deleteMatches, [pk])
    return { ...NOTHING, matches: match === null ? [] : [match] }
  }
  if (match === null) return NOTHING
  yield* run(backfillRecipientSql.setPayload, pk, match.payload)
  return { ...NOTHING, emissions: [emissionOf([{ match: { ...match, isUnsilenced: true }, life, pk }], false)] }
}
