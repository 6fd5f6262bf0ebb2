import type { StoredAnswer } from "../../plugin/answers.ts"

export const ANSWER_COLUMNS = "answer_key, primary_pos, hash, value, kept_until"

export type AnswerTuple = readonly [key: string, primary: number, hash: string, value: string, keptUntil: number]

export const toAnswer = ([key, primary, hash, value, keptUntil]: AnswerTuple): StoredAnswer => ({
  key,
  primary,
  hash,
  value,
  keptUntil,
})
