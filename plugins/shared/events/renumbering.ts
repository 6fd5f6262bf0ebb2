/*
 * Notices a stream that was deleted and has begun again at 1. Its `latest` first falls, as that of a replica which is behind
 * does. So when it has risen again, the last page that was read must still be the same.
 */
import { isDeepStrictEqual } from "node:util"
import { Effect } from "effect"
import { SourceRefused } from "../../../core/plugin/index.ts"
import { RENUMBERED_ADVICE } from "../blocks/chain.ts"
import type { Position } from "./pages.ts"
import type { Reads } from "./reads.ts"

const eventsOf = ({ events }: Position) => events.map(({ raw }) => raw)

/** Wraps the reads of a stream without corrections, so that `latest` refuses to pass a page which has changed. */
export const refusingRenumbered = (reads: Reads): Reads => {
  const { latest } = reads
  if (latest === undefined) return reads
  let newest = -1
  let last: Position | undefined
  let hasFallen = false
  return {
    ...reads,
    after: (position, wanted) =>
      Effect.map(reads.after(position, wanted), (read) => {
        last = read.findLast(({ number }) => number <= newest) ?? last
        return read
      }),
    latest: Effect.gen(function* () {
      newest = yield* latest
      if (last === undefined) return newest
      if (hasFallen && newest >= last.number) {
        const [now] = yield* reads.after(last.number - 1, 1)
        if (now?.number === last.number && !isDeepStrictEqual(eventsOf(now), eventsOf(last))) {
          const reason = `the stream has begun again, for position ${now.number} has other events than before; ${RENUMBERED_ADVICE}`
          return yield* new SourceRefused({ reason })
        }
      }
      hasFallen = newest < last.number
      return newest
    }),
  }
}
