import { Effect } from "effect"

/** Something that a source read about one primary and may be unable to read later, such as the state at a block. */
export interface StoredAnswer {
  readonly primary: number
  /** The hash of the primary. Each fork has its own answers. */
  readonly hash: string
  /** What was asked, in up to 200 characters. */
  readonly key: string
  readonly value: string
  /** The primary with which the answer is deleted, when that leaves the journal. By default it is the answer's own. */
  readonly keptUntil?: number
}

/** The stored answers of a network. A rollback keeps them, because the chain may return to their fork. */
export interface Answers {
  /** The answers with these keys from `from` to `to`, inclusive, of all forks and in no particular order. */
  readonly get: (keys: ReadonlyArray<string>, from: number, to: number) => Effect.Effect<ReadonlyArray<StoredAnswer>>
  /** The answers, of all forks, at the newest primary before this one that has the key. */
  readonly before: (key: string, primary: number) => Effect.Effect<ReadonlyArray<StoredAnswer>>
  /**
   * Stores answers, and returns once they are on disk. It replaces the value of the same primary, hash and key, but
   * `keptUntil` only rises.
   */
  readonly put: (answers: ReadonlyArray<StoredAnswer>) => Effect.Effect<void>
}

/** @internal Has no answers and stores none. */
export const noAnswers: Answers = {
  get: () => Effect.succeed([]),
  before: () => Effect.succeed([]),
  put: () => Effect.void,
}
