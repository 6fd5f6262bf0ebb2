import { Effect, Fiber, Latch } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import type { NewMatch } from "../../storage/storage.ts"
import type { WorkItem } from "../delivery/work-item.ts"
import type { Part } from "./chunks.ts"

/** The longest that a stored part waits for the next insert, so that a database that stalls does not hold it back. */
const STALL_MS = 100

/**
 * Commits all parts of a batch but the last, and returns the matches of that one. While PostgreSQL inserts a part, the one
 * before it goes to the sinks and the one after it is matched. A commit begins only when the one before it has succeeded.
 *
 * @param parts matches a part when it is asked for it
 */
export const commitParts = Effect.fnUntraced(function* <E>(
  parts: Iterator<Part, undefined>,
  store: (
    upTo: Cursor,
    matches: ReadonlyArray<NewMatch>,
    onInsert: () => void,
  ) => Effect.Effect<ReadonlyArray<WorkItem>, E>,
  dispatch: (items: ReadonlyArray<WorkItem>) => Effect.Effect<void>,
): Effect.fn.Return<ReadonlyArray<NewMatch>, E> {
  let stored: ReadonlyArray<WorkItem> = []
  let part = parts.next().value
  while (part !== undefined && part.upTo !== null) {
    const inserting = Latch.makeUnsafe(false)
    const storing = yield* store(part.upTo, part.matches, () => inserting.openUnsafe()).pipe(
      Effect.ensuring(inserting.open),
      Effect.forkChild,
    )
    // Work that began sooner would only delay the short statements before the insert. The yield lets the insert go out.
    yield* Effect.andThen(Effect.timeoutOption(inserting.await, STALL_MS), Effect.yieldNow)
    yield* dispatch(stored)
    part = parts.next().value
    stored = yield* Fiber.join(storing)
  }
  yield* dispatch(stored)
  return part?.matches ?? []
})
