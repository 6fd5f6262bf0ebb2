/*
 * An address that leaves its watch and comes back gets monitors with the same ids, whose old samples may still be stored.
 * Compared with those, the new monitors would report a loss again, or one from the time in which nobody watched.
 */
import { Effect } from "effect"
import type { Answers, StoredAnswer } from "../../../../core/plugin/index.ts"
import type { StateRoute } from "../routing/state-route.ts"
import { ANSWERS } from "../stored.ts"
import { sampleKey } from "./sample.ts"

const keyOf = (interest: string): string => ANSWERS.watchStart.key({ interest })

/** Marks a monitor's samples before a block as those of an earlier watch. The mark is kept as long as they are. */
export const disownSamples = Effect.fnUntraced(function* (answers: Answers, interest: string, block: number) {
  const old = block > 0 ? yield* answers.get([sampleKey(interest)], 0, block - 1) : []
  if (old.length === 0) return
  const keptUntil = old.reduce((latest, sample) => Math.max(latest, sample.keptUntil ?? 0), block)
  yield* answers.put([{ key: keyOf(interest), primary: block, hash: old[0]!.hash, value: "", keptUntil }])
})

/**
 * Returns a view of the stored answers for a route's history at a block, which hides the samples of an earlier watch.
 */
export const withoutEarlierWatch = Effect.fnUntraced(function* (answers: Answers, route: StateRoute, block: number) {
  const [mark] = route.custody?.() === undefined ? [] : yield* answers.before(keyOf(route.id), block + 1)
  if (mark === undefined) return answers
  const current = (rows: ReadonlyArray<StoredAnswer>) => rows.filter(({ primary }) => primary >= mark.primary)
  const before: Answers["before"] = (...position) => Effect.map(answers.before(...position), current)
  const get: Answers["get"] = (...range) => Effect.map(answers.get(...range), current)
  return { ...answers, before, get }
})
