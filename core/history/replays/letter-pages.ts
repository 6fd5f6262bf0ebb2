import { Effect } from "effect"
import { PageSize } from "../feed/page-size.ts"
import { awaitSlice } from "../feed/time-slices.ts"
import type { DeadLetterRow, LetterFilter } from "../../storage/dead-letter.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"

const MAX_ROWS = 256

export const letterSize = ({ payload }: DeadLetterRow): number => payload?.length ?? 0

/** Returns an effect that reads the next page of dead letters, oldest first, in a few ms. The last page is empty. */
const letterPages = (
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

/** Pages through the dead letters of one filter, oldest first. */
class Lane {
  readonly #read: Effect.Effect<ReadonlyArray<DeadLetterRow>, StorageError, Storage>
  #page: ReadonlyArray<DeadLetterRow> = []
  #next = 0

  constructor(read: Effect.Effect<ReadonlyArray<DeadLetterRow>, StorageError, Storage>) {
    this.#read = read
  }

  /** The next dead letter. Valid after `seek`. */
  get head(): DeadLetterRow | undefined {
    return this.#page[this.#next]
  }

  take(): void {
    this.#next++
  }

  /** Reads the next page if necessary. Returns whether there is a `head`. */
  readonly seek: Effect.Effect<boolean, StorageError, Storage> = Effect.suspend(() => {
    if (this.head !== undefined) return Effect.succeed(true)
    return Effect.map(this.#read, (page) => {
      this.#page = page
      this.#next = 0
      return page.length > 0
    })
  })
}

/** Returns an effect that gives the oldest remaining dead letter of any of the filters, or undefined at the end. */
export const mergedLetters = (
  filters: ReadonlyArray<LetterFilter>,
  after: number,
): Effect.Effect<DeadLetterRow | undefined, StorageError, Storage> => {
  let lanes = filters.map((filter) => new Lane(letterPages(filter, after)))
  return Effect.gen(function* () {
    if (lanes.some(({ head }) => head === undefined)) lanes = yield* Effect.filter(lanes, (lane) => lane.seek)
    if (lanes.length === 0) return undefined
    const oldest = lanes.reduce((a, b) => (b.head!.died < a.head!.died ? b : a))
    const { head } = oldest
    oldest.take()
    return head
  })
}
