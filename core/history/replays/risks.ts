/* Finds the dead letters whose discard can leave a ledger wrong. */
import { Effect } from "effect"
import type { DeadLetterFilter, DeadLetterRow, LetterFilter } from "../../storage/dead-letter.ts"
import type { Storage } from "../../storage/storage.ts"
import { discardWarnings, type UnsentRetraction } from "./warning-texts.ts"

type Store = Storage["Service"]

/** Rows per read, which keeps it to a few ms. */
const PAGE = 256

/** Whether a dead letter is a retraction that its receiver needs. It needs none for a match that is back on the chain. */
const isNeededRetraction = Effect.fnUntraced(function* (storage: Store, { kind, network, sink, died }: DeadLetterRow) {
  if (kind !== "retracted") return false
  const [retraction] = yield* storage.deadRetractions(network, sink, { after: died - 1, limit: 1 })
  return retraction?.died === died && (retraction.laterLife === "none" || retraction.laterLife === "unknown")
})

export const neededRetractions = (storage: Store, letters: ReadonlyArray<DeadLetterRow>) =>
  Effect.filter(letters, (letter) => isNeededRetraction(storage, letter))

/** The needed retractions among the next dead retractions that pass a filter. */
export const nextNeededRetractions = Effect.fnUntraced(function* (
  storage: Store,
  filter: LetterFilter,
  page: { readonly after: number; readonly limit: number },
) {
  if (filter.kind === "match") return []
  return yield* neededRetractions(storage, yield* storage.deadLetters({ ...filter, kind: "retracted" }, page))
})

/** The needed retractions that are dead letters of a network, sink or monitor, and so go with its deletion. */
export const deadRetractionsAtRisk = Effect.fnUntraced(function* (storage: Store, owner: Partial<DeadLetterFilter>) {
  const filter = { ...owner, kind: "retracted" } as const
  const found: Array<UnsentRetraction> = []
  for (const { network } of yield* storage.letterNetworks(filter)) {
    let after = 0
    while (true) {
      const page = yield* storage.deadLetters({ ...filter, network }, { after, limit: PAGE })
      found.push(...(yield* neededRetractions(storage, page)))
      if (page.length < PAGE) break
      after = page.at(-1)!.died
    }
  }
  return found
})

/** The retractions that a sink has yet to send, and that also go with its deletion. */
export const queuedRetractionsAtRisk = Effect.fnUntraced(function* (
  storage: Store,
  networks: Iterable<string>,
  sink: string,
) {
  const found: Array<UnsentRetraction> = []
  for (const network of networks) {
    let afterSeq = 0
    while (true) {
      const page = yield* storage.undelivered(network, sink, { kind: "retracted", afterSeq, limit: PAGE })
      found.push(...page)
      if (page.length < PAGE) break
      afterSeq = page.at(-1)!.seq
    }
  }
  return found
})

export const warnOfDiscarded = (retractions: ReadonlyArray<UnsentRetraction>): Effect.Effect<void> =>
  Effect.forEach(discardWarnings(retractions), (text) => Effect.logWarning(text), { discard: true })
