import { Effect } from "effect"
import type { FeedState } from "../../storage/feed-item.ts"
import { generationsOf } from "../../storage/generation.ts"
import { Storage } from "../../storage/storage.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Announcements } from "./hub.ts"
import type { LiveLog } from "./live-log.ts"
import { PageSize, sizeOf } from "./page-size.ts"

/** Reads new items into the live log after each announcement, once for all subscribers. Never ends. */
export const runReader = (
  announcements: Announcements,
  log: LiveLog,
  page: number,
): Effect.Effect<never, never, Storage> => {
  const read = Effect.gen(function* () {
    const changed = announcements.changed.next
    do yield* readNew(announcements, log, page)
    while (generationsOf(yield* Storage).generation !== log.generation)
    return { changed }
  })
  return backgroundJob("read the feed", read, { after: ({ changed }) => changed })
}

const restoresText = (states: ReadonlyArray<FeedState>): string =>
  JSON.stringify(states.map(({ network, restores }) => [network, restores]))

/**
 * Reads the restores into the live log. A reset is stored before the matches that follow it, so reading it first also
 * makes it reach subscribers first.
 */
const readRestores = Effect.fnUntraced(function* (log: LiveLog) {
  const storage = yield* Storage
  const { generation } = generationsOf(storage)
  const states = yield* storage.feedStates(undefined, new Map())
  if (generation !== log.generation) {
    // After a failover, the log holds lost items, and the others under their old positions.
    log.skipTo(new Map(states.map(({ network, position }) => [network, position])))
    log.generation = generation
  } else if (restoresText(states) === restoresText(log.restored)) return
  log.restored = states
  log.grown.notify()
  log.changed.notify()
})

/**
 * Reads all announced items into the live log. Announcements during a round wait for the next one, so that a busy
 * network cannot starve the others.
 */
const readNew = Effect.fnUntraced(function* (announcements: Announcements, log: LiveLog, page: number) {
  const storage = yield* Storage
  const targets = new Map(announcements.newest)
  const advances = Array.from(announcements.checkpoints.values())
  const isRenumbered = () => generationsOf(storage).generation !== log.generation
  if (isRenumbered() || (log.subscribers > 0 && log.generation > 0)) yield* readRestores(log)
  if (log.subscribers === 0) {
    log.skipTo(targets)
  } else {
    let lagging = Array.from(targets)
      .filter(([network, upTo]) => upTo > (log.read.get(network) ?? 0))
      .map(([network, upTo]) => ({ network, upTo, size: new PageSize(page, sizeOf) }))
    while (lagging.length > 0) {
      const further: typeof lagging = []
      for (const { network, upTo, size } of lagging) {
        const after = log.read.get(network) ?? 0
        const { limit } = size
        const items = yield* storage.feedPage({ network, kinds: ["match", "retracted"], after, upTo, limit })
        if (isRenumbered()) return
        const full = items.length === limit
        size.adaptTo(items)
        const end = full ? items.at(-1)!.position : upTo
        // Pruning has overtaken this reader if items are missing. Subscribers learn of that only when they read storage.
        if (items.length < end - after) log.skipOver(network, end)
        else log.append(network, items, end)
        if (!full) continue
        further.push({ network, upTo, size })
        yield* Effect.yieldNow
      }
      log.grown.notify()
      log.changed.notify()
      lagging = further
    }
  }
  let advanced = false
  for (const advance of advances) {
    if (log.checkpoints.get(advance.view.network)?.version === advance.version) continue
    log.checkpoints.set(advance.view.network, advance)
    advanced = true
  }
  if (advanced) log.changed.notify()
})

/**
 * Polls once per second for unannounced writes, such as those of other processes. Checkpoints are polled only while
 * there are subscribers. Never ends.
 */
export const runPoller = (
  announcements: Announcements,
  wanted: () => boolean,
): Effect.Effect<never, never, Storage> => {
  const poll = Effect.gen(function* () {
    const storage = yield* Storage
    for (const { network, position } of yield* storage.feedEnds()) {
      announcements.published(network, position)
      if (!wanted()) continue
      const pipeline = yield* storage.pipeline(network)
      if (pipeline === null || pipeline.checkpoint === null) continue
      announcements.published(network, pipeline.feedPosition)
      announcements.checkpoint({ network, cursor: pipeline.checkpoint, updatedAt: pipeline.checkpointAt })
    }
  })
  return backgroundJob("poll for new feed items", poll, { before: "1 second" })
}
