import { Effect } from "effect"
import { PageSize } from "../feed/page-size.ts"
import { awaitSlice } from "../feed/time-slices.ts"
import type { DeadLetterRow, LetterFilter } from "../storage/dead-letter.ts"
import type { StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"

const MAX_ROWS = 256

export const letterSize = ({ payload }: DeadLetterRow): number => payload?.length ?? 0

/** Each run of the result reads the next dead letters, oldest first, in a few ms. They end with an empty page. */
export const letterPages = (
  filter: LetterFilter,
  after: number,
): Effect.Effect<ReadonlyArray<DeadLetterRow>, StorageError, Storage> => {
  const size = new PageSize(MAX_ROWS, letterSize)
  let position: number | null = after
  return Effect.gen(function* () {
    if (position === null) return []
    yield* awaitSlice
    const storage = yield* Storage
    const page = yield* storage.deadLetters(filter, { after: position, limit: size.limit })
    position = page.length < size.limit ? null : page.at(-1)!.died
    size.adaptTo(page)
    return page
  })
}
