import type { StoredAnswer } from "../../plugin/contract/answers.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { SourceAnswerEntity } from "../entities/answers.ts"
import type { Owner } from "../network-row.ts"
import { type Database, type Read, run, type Write } from "../queries.ts"
import { anyOf, GREATEST, insertedRows, sql } from "../sql.ts"
import type { MonitorProgress } from "../stored.ts"

/** A read that returns stored answers. */
type AnswersRead = Read<ReadonlyArray<StoredAnswer>>

export type SkippedOfMonitor = Required<Pick<MonitorProgress, "id" | "matchRevision" | "skipped">>

/** What sources read and cannot read again (`Answers` of the plugin contract), and what they could not read. */
export interface AnswerOperations {
  readonly answers: (network: string, keys: ReadonlyArray<string>, from: number, to: number) => AnswersRead
  readonly answersBefore: (network: string, key: string, primary: number) => AnswersRead
  readonly putAnswers: (owner: Owner, answers: ReadonlyArray<StoredAnswer>) => Write<void>
  /** Replaces the `skipped` of those monitors that still have this revision. */
  readonly putSkipped: (owner: Owner, monitors: ReadonlyArray<SkippedOfMonitor>) => Write<void>
}

const a = columnsOf(SourceAnswerEntity)
const ANSWER = rowOf({ key: a.key, primary: a.primaryPos, hash: a.hash, value: a.value, keptUntil: a.keptUntil })

const OF_KEY = "FROM source_answers WHERE network = $1 AND answer_key = $2"

export const answerSql = {
  answers: sql`SELECT ${ANSWER} FROM source_answers
    WHERE network = $1 AND answer_key ${anyOf("$2", "text")} AND primary_pos BETWEEN $3 AND $4`,
  answersBefore: sql`SELECT ${ANSWER} ${OF_KEY}
    AND primary_pos = (SELECT primary_pos ${OF_KEY} AND primary_pos < $3 ORDER BY primary_pos DESC LIMIT 1)`,
  putAnswers: sql`INSERT INTO source_answers AS a (network, ${ANSWER})
    ${insertedRows("text", "bigint", "text", "text", "bigint")}
    ON CONFLICT (network, answer_key, primary_pos, hash)
    DO UPDATE SET value = excluded.value, kept_until = ${GREATEST}(a.kept_until, excluded.kept_until)`,
  putSkipped: {
    sqlite: `UPDATE monitors SET skipped = $4 WHERE network = $1 AND id = $2 AND match_revision = $3`,
    postgres: `UPDATE monitors m SET skipped = u.skipped
      FROM unnest($2::text[], $3::text[], $4::text[]) u (id, revision, skipped)
      WHERE m.network = $1 AND m.id = u.id AND m.match_revision = u.revision`,
  },
}

/**
 * Merges duplicate answers, because a statement may change a row only once. The last value and the highest `keptUntil`
 * count.
 */
const distinct = (answers: ReadonlyArray<StoredAnswer>): ReadonlyArray<Required<StoredAnswer>> =>
  Array.from(Map.groupBy(answers, ({ key, primary, hash }) => `${primary} ${hash} ${key}`).values(), (same) => ({
    ...same.at(-1)!,
    keptUntil: Math.max(...same.map(({ primary, keptUntil }) => keptUntil ?? primary)),
  }))

export const answerOperations = ({ read, write }: Database): AnswerOperations => ({
  answers: (network, keys, from, to) =>
    read("answers", () => ANSWER.all(answerSql.answers, network, [...new Set(keys)], from, to)),

  answersBefore: (network, key, primary) =>
    read("answersBefore", () => ANSWER.all(answerSql.answersBefore, network, key, primary)),

  putAnswers: (owner, answers) =>
    write("putAnswers", owner, function* (network) {
      const rows = distinct(answers)
      yield* run(
        answerSql.putAnswers,
        network.id,
        rows.map(({ key }) => key),
        rows.map(({ primary }) => primary),
        rows.map(({ hash }) => hash),
        rows.map(({ value }) => value),
        rows.map(({ keptUntil }) => keptUntil),
      )
    }),

  putSkipped: (owner, monitors) =>
    write("putSkipped", owner, function* (network) {
      yield* run(
        answerSql.putSkipped,
        network.id,
        monitors.map(({ id }) => id),
        monitors.map(({ matchRevision }) => matchRevision),
        monitors.map(({ skipped }) => JSON.stringify(skipped)),
      )
    }),
})
