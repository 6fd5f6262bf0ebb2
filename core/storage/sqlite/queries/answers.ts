import type { StoredAnswer } from "../../../plugin/answers.ts"
import type { SkippedOfMonitor } from "../../operations/answers.ts"
import { ANSWER_COLUMNS, type AnswerTuple, toAnswer } from "../../tuples/answer.ts"
import { type Native, rows } from "../native.ts"

const OF_KEY = "FROM source_answers WHERE network = ? AND answer_key = ?"

export const PRUNE_ANSWERS = `DELETE FROM source_answers WHERE rowid IN (
  SELECT rowid FROM source_answers WHERE network = ? AND kept_until < ? LIMIT ?)`

export const makeAnswers = (native: Native) => {
  const between = rows<AnswerTuple>(native, `SELECT ${ANSWER_COLUMNS} ${OF_KEY} AND primary_pos BETWEEN ? AND ?`)
  const before = rows<AnswerTuple>(
    native,
    `SELECT ${ANSWER_COLUMNS} ${OF_KEY} AND primary_pos = (SELECT max(primary_pos) ${OF_KEY} AND primary_pos < ?)`,
  )
  const put = native.prepare(`INSERT INTO source_answers (network, ${ANSWER_COLUMNS}) VALUES (?, ?, ?, ?, ?, ?)
    ON CONFLICT DO UPDATE SET value = excluded.value, kept_until = max(kept_until, excluded.kept_until)`)
  const putSkipped = native.prepare(
    "UPDATE monitors SET skipped = ? WHERE network = ? AND id = ? AND match_revision = ?",
  )
  return {
    between: (network: string, keys: ReadonlyArray<string>, from: number, to: number) =>
      [...new Set(keys)].flatMap((key) => between.all(network, key, from, to).map(toAnswer)),
    before: (network: string, key: string, primary: number) =>
      before.all(network, key, network, key, primary).map(toAnswer),
    put: (network: string, answers: ReadonlyArray<StoredAnswer>): void => {
      for (const { key, primary, hash, value, keptUntil = primary } of answers)
        put.run(network, key, primary, hash, value, keptUntil)
    },
    putSkipped: (network: string, monitors: ReadonlyArray<SkippedOfMonitor>): void => {
      for (const { id, matchRevision, skipped } of monitors)
        putSkipped.run(JSON.stringify(skipped), network, id, matchRevision)
    },
  }
}
