import { Clock, Effect } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { SinkNotes } from "../../flow/ownership/sink-notes.ts"
import { Storage } from "../../storage/storage.ts"
import { countOrphans, type Orphans } from "./orphans.ts"

/** A network's undelivered rows for one sink, as of the last count. */
export interface SinkBacklog {
  readonly sink: string
  readonly deliveries: number
  /** When the oldest was written, in ms since 1970. */
  readonly since: number
}

/** Rows per query, which keeps it to a few ms. */
const STEP = 10_000

/** The interval between counts: `ms`, or `times` the duration of the last count if that is longer. */
const EVERY = { ms: 5_000, times: 20 }

const countOf = Effect.fnUntraced(function* (network: string, sink: string, notes: SinkNotes) {
  const storage = yield* Storage
  let deliveries = 0
  let afterSeq = 0
  while (true) {
    const { rows, lastSeq } = yield* storage.countUndelivered(network, sink, { afterSeq, limit: STEP })
    deliveries += rows
    afterSeq = Math.max(afterSeq, lastSeq)
    if (rows < STEP) break
    yield* Effect.yieldNow
  }
  notes.counted(sink, deliveries, afterSeq)
  return deliveries
})

/** Counts each sink's backlog periodically, so that views and health checks stay fast however large it is. */
export const watchBacklogs = (
  network: string,
  notes: SinkNotes,
  onCounted: (counts: {
    readonly backlogs: ReadonlyArray<SinkBacklog>
    readonly orphans: ReadonlyArray<Orphans>
  }) => void,
): Effect.Effect<void, never, Storage> => {
  let took = 0
  const countAll = Effect.gen(function* () {
    const storage = yield* Storage
    const startedAt = yield* Clock.currentTimeMillis
    const backlogs: Array<SinkBacklog> = []
    for (const sink of yield* storage.sinksWithBacklog(network)) {
      const since = yield* storage.oldestUndelivered(network, sink)
      if (since !== null) backlogs.push({ sink, deliveries: yield* countOf(network, sink, notes), since })
    }
    onCounted({ backlogs, orphans: yield* countOrphans(network, backlogs) })
    took = (yield* Clock.currentTimeMillis) - startedAt
  })
  const before = () => Effect.sleep(Math.max(EVERY.ms, EVERY.times * took))
  return backgroundJob("count the backlog", countAll, { before }).pipe(
    Effect.ensuring(Effect.sync(() => onCounted({ backlogs: [], orphans: [] }))),
  )
}
