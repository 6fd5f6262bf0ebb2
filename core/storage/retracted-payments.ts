/*
 * Remembers the payments whose retraction an action has got, so that it is known when one of them returns.
 *
 * A reorg can move a payment into another block, where it is a new match with a new id. So the table
 * `blockwatcher_retracted_payments` knows it by its *subjects*: its payment's id, and its fingerprint, which serves a monitor that
 * reports no payments. Only a rollback or a repair adds rows, and they are never removed.
 */
import { hash } from "node:crypto"
import { Result } from "effect"
import { factsOf } from "../model/match-facts.ts"

/** The subjects of a stored match. One that is pruned or damaged has none. The id is hashed, because it can be any text. */
export const subjectsOf = (payload: string | null): ReadonlyArray<string> => {
  const facts = Result.try(() => factsOf(JSON.parse(payload!)))
  if (Result.isFailure(facts)) return []
  const { paymentId, fingerprint } = facts.success
  return paymentId === null ? [fingerprint] : [hash("sha256", paymentId, "base64url"), fingerprint]
}

/** The statement that adds a subject for all deliveries of an event, from their placeholders. The first retraction stays. */
export const noteRetractionSql = (subject: string, matchId: string, event: string): string =>
  `insert into blockwatcher_retracted_payments (subject, action, match_id, delivery_pk)
    select ${subject}, d.action, e.match_id, d.pk from blockwatcher_events e
      join blockwatcher_action_deliveries d on d.event_seq = e.seq
      where e.match_id = ${matchId} and e.id = ${event} on conflict do nothing`
