import { Context, Effect, Layer } from "effect"
import { compareCursors } from "../../model/cursor.ts"
import type { CheckpointView } from "../../definitions/views.ts"
import { Signal } from "../../base/signal.ts"

/** A checkpoint, and the feed position that a subscriber must reach before receiving it. */
export interface Advance {
  readonly view: CheckpointView
  readonly after: number
  /** Grows with every advance of any network. */
  readonly version: number
}

/** The latest known feed position and checkpoint of each network. */
export class Announcements {
  readonly newest = new Map<string, number>()
  readonly checkpoints = new Map<string, Advance>()
  readonly changed = new Signal()
  #version = 0

  /** The version of the last advance. */
  get version(): number {
    return this.#version
  }

  published(network: string, position: number): void {
    const known = this.newest.get(network)
    if (known !== undefined && position <= known) return
    this.newest.set(network, position)
    this.changed.notify()
  }

  /** Records a checkpoint, unless it is a duplicate or arrived out of order. */
  checkpoint(view: CheckpointView): void {
    const known = this.checkpoints.get(view.network)?.view
    if (known !== undefined) {
      const order = compareCursors(view.cursor, known.cursor)
      if (order === 0 || (order < 0 && view.updatedAt < known.updatedAt)) return
    }
    this.#version++
    this.checkpoints.set(view.network, { view, after: this.newest.get(view.network) ?? 0, version: this.#version })
    this.changed.notify()
  }
}

/**
 * Lets pipelines notify the feed of new items. It never waits for a reader. A missed call only adds latency, because
 * the feed also polls once per second.
 */
export class FeedHub extends Context.Service<
  FeedHub,
  {
    /** Reports a network's newest position. Call it after each commit of feed items, and once after a claim. */
    readonly published: (network: string, position: number) => Effect.Effect<void>
    /** Reports a stored checkpoint. If the same commit wrote feed items, call `published` first. */
    readonly checkpoint: (view: CheckpointView) => Effect.Effect<void>
    /** The state that the feed reads. */
    readonly announcements: Announcements
  }
>()("blockwatcher/FeedHub") {
  static readonly layer = Layer.sync(FeedHub, () => {
    const announcements = new Announcements()
    return {
      published: (network, position) => Effect.sync(() => announcements.published(network, position)),
      checkpoint: (view) => Effect.sync(() => announcements.checkpoint(view)),
      announcements,
    }
  })
}
