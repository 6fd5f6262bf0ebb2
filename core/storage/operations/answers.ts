import type { StoredAnswer } from "../../plugin/answers.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "./networks.ts"

type Found = Read<ReadonlyArray<StoredAnswer>>

/** Implements `Answers` of the plugin contract. */
export interface AnswerOperations {
  readonly answers: (network: string, keys: ReadonlyArray<string>, from: number, to: number) => Found
  readonly answersBefore: (network: string, key: string, primary: number) => Found
  readonly putAnswers: (owner: Owner, answers: ReadonlyArray<StoredAnswer>) => Write<void>
}
