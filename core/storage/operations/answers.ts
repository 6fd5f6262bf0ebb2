import type { StoredAnswer } from "../../plugin/answers.ts"
import type { MonitorProgress } from "../stored.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "../network-row.ts"

type Found = Read<ReadonlyArray<StoredAnswer>>

export type SkippedOfMonitor = Required<Pick<MonitorProgress, "id" | "matchRevision" | "skipped">>

/** What sources read and cannot read again (`Answers` of the plugin contract), and what they could not read. */
export interface AnswerOperations {
  readonly answers: (network: string, keys: ReadonlyArray<string>, from: number, to: number) => Found
  readonly answersBefore: (network: string, key: string, primary: number) => Found
  readonly putAnswers: (owner: Owner, answers: ReadonlyArray<StoredAnswer>) => Write<void>
  /** Replaces the `skipped` of those monitors that still have this revision. */
  readonly putSkipped: (owner: Owner, monitors: ReadonlyArray<SkippedOfMonitor>) => Write<void>
}
