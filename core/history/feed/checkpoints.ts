import { Effect } from "effect"
import { compareCursors } from "../../model/cursor.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import type { CheckpointView } from "../../definitions/views.ts"
import { type Confinement, visibleTo } from "./confinement.ts"
import type { Announcements } from "./hub.ts"
import { awaitSlice } from "./time-slices.ts"

type Views = readonly [CheckpointView, ...Array<CheckpointView>]

/** Pulls checkpoints for one subscriber: first the stored ones, then the latest of each network that has advanced. */
export const checkpointPull = (
  announcements: Announcements,
  network: string | undefined,
  confinement: Confinement | undefined,
): Effect.Effect<Views, StorageError, Storage> => {
  const last = new Map<string, CheckpointView>()
  let started = false
  let seen = announcements.version

  const isNews = (view: CheckpointView): boolean => {
    const known = last.get(view.network)
    if (known === undefined) return true
    // Storage can be ahead of the announcements, so an older checkpoint may arrive after a newer one.
    const order = compareCursors(view.cursor, known.cursor)
    return order !== 0 && (order > 0 || view.updatedAt >= known.updatedAt)
  }

  const advanced = (): ReadonlyArray<CheckpointView> => {
    const after = seen
    seen = announcements.version
    return Array.from(announcements.checkpoints.values())
      .filter(({ view, version }) => version > after && (network === undefined || view.network === network))
      .map(({ view }) => view)
  }

  return Effect.gen(function* () {
    while (true) {
      yield* awaitSlice
      const changed = announcements.changed.next
      const views = visibleTo(confinement, started ? advanced() : yield* storedCheckpoints(network)).filter(isNews)
      started = true
      for (const view of views) last.set(view.network, view)
      const [first, ...rest] = views
      if (first !== undefined) return [first, ...rest] as const
      yield* changed
    }
  })
}

const storedCheckpoints = Effect.fnUntraced(function* (network: string | undefined) {
  const storage = yield* Storage
  const networks = network === undefined ? (yield* storage.feedStates()).map((state) => state.network) : [network]
  const views: Array<CheckpointView> = []
  for (const id of networks) {
    const pipeline = yield* storage.pipeline(id)
    if (pipeline === null || pipeline.checkpoint === null) continue
    views.push({ network: id, cursor: pipeline.checkpoint, updatedAt: pipeline.checkpointAt })
  }
  return views
})
