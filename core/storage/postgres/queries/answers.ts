import { Effect } from "effect"
import type { StoredAnswer } from "../../../plugin/answers.ts"
import type { SkippedOfMonitor } from "../../operations/answers.ts"
import { ANSWER_COLUMNS, type AnswerTuple, toAnswer } from "../../tuples/answer.ts"
import type { Session } from "../connection.ts"
import type { Group } from "../group.ts"

const BETWEEN = `SELECT ${ANSWER_COLUMNS} FROM source_answers
  WHERE network = $1 AND answer_key = ANY($2::text[]) AND primary_pos BETWEEN $3 AND $4`

const OF_KEY = "FROM source_answers WHERE network = $1 AND answer_key = $2"

const BEFORE = `SELECT ${ANSWER_COLUMNS} ${OF_KEY}
  AND primary_pos = (SELECT primary_pos ${OF_KEY} AND primary_pos < $3 ORDER BY primary_pos DESC LIMIT 1)`

const PUT = `INSERT INTO source_answers AS a (network, ${ANSWER_COLUMNS})
  SELECT $1, u.* FROM unnest($2::text[], $3::bigint[], $4::text[], $5::text[], $6::bigint[]) u
  ON CONFLICT (network, answer_key, primary_pos, hash)
  DO UPDATE SET value = excluded.value, kept_until = greatest(a.kept_until, excluded.kept_until)`

const PUT_SKIPPED = `UPDATE monitors m SET skipped = u.skipped
  FROM unnest($2::text[], $3::text[], $4::text[]) u (id, revision, skipped)
  WHERE m.network = $1 AND m.id = u.id AND m.match_revision = u.revision`

export const PRUNE_ANSWERS = `DELETE FROM source_answers WHERE ctid = ANY(ARRAY(
  SELECT ctid FROM source_answers WHERE network = $1 AND kept_until < $2 ORDER BY kept_until LIMIT $3))`

export const readAnswers = (session: Session, network: string, keys: ReadonlyArray<string>, from: number, to: number) =>
  Effect.map(session.all<AnswerTuple>(BETWEEN, [network, keys, from, to]), (found) => found.map(toAnswer))

export const readAnswersBefore = (session: Session, network: string, key: string, primary: number) =>
  Effect.map(session.all<AnswerTuple>(BEFORE, [network, key, primary]), (found) => found.map(toAnswer))

export const putAnswers = ({ session, network }: Group, answers: ReadonlyArray<StoredAnswer>) => {
  // One statement cannot update a row twice.
  const distinct = [...new Map(answers.map((one) => [`${one.primary} ${one.hash} ${one.key}`, one])).values()]
  return Effect.asVoid(
    session.run(PUT, [
      network.id,
      distinct.map(({ key }) => key),
      distinct.map(({ primary }) => primary),
      distinct.map(({ hash }) => hash),
      distinct.map(({ value }) => value),
      distinct.map(({ primary, keptUntil }) => keptUntil ?? primary),
    ]),
  )
}

export const putSkipped = ({ session, network }: Group, monitors: ReadonlyArray<SkippedOfMonitor>) =>
  Effect.asVoid(
    session.run(PUT_SKIPPED, [
      network.id,
      monitors.map(({ id }) => id),
      monitors.map(({ matchRevision }) => matchRevision),
      monitors.map(({ skipped }) => JSON.stringify(skipped)),
    ]),
  )
