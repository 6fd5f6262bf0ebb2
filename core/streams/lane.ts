/*
 * A *lane* follows the monitors of a Stream on one network. It reads the feed while that has all their matches
 * (from-feed.ts), and otherwise the node (from-node.ts). This file has the state that the two share.
 *
 * For example, a monitor is edited at block 900, and a reader wants it from block 100. The network has read up to block 950,
 * and its feed ends at item 70. The lane scans the blocks 100 to 950, and then reads the feed after item 70, without the
 * items of blocks up to 950. Nothing would retract a scanned match, so it keeps the hash of block 950, and compares that with
 * the network's until no reorg can reach it. If they differ, the reader undoes the replaced blocks, which are scanned again.
 *
 * Invariants:
 * - A lane never passes its network, and stays on that network's fork.
 * - A table's step ends with a whole block.
 * - An undo is sent with the first step after it. So a table is not emptied for a node that lacks the first block.
 */
import { Effect } from "effect"
import { Signal } from "../base/signal.ts"
import { type Cursor, endOf, isAfter, maxCursor, minCursor, nextOf, startOf } from "../model/cursor.ts"
import type { MatchView } from "../definitions/views.ts"
import type { Anchor } from "../plugin/contract/source.ts"
import type { NetworkSnapshot } from "../storage/operations/streams.ts"
import type { Scannable } from "./monitors.ts"
import type { Place } from "./position.ts"
import type { TypedMatch, Typing } from "./typed-match.ts"

/** A match, or its retraction. */
export interface Found extends TypedMatch {
  /** What the feed adds. Missing if the match was scanned. */
  readonly stored?: {
    readonly match: MatchView
    readonly life: number
    readonly late: boolean
    readonly isRetraction: boolean
    /** The place just after it. */
    readonly place: Place
  }
}

export interface Step {
  readonly network: string
  /** Set if the reader must first undo its matches after this cursor. */
  readonly undo: Cursor | null
  /** The place between the undo and the items. */
  readonly before: Place
  readonly items: ReadonlyArray<Found>
  readonly after: Place
  /** Whether the reader has then caught up with this network's chain. */
  readonly isCurrent: boolean
}

/** The snapshot of a network that has fixed its start. */
export type Snapshot = NetworkSnapshot & { readonly start: Cursor; readonly committed: Cursor }

export interface LaneOptions {
  readonly network: string
  /** The ids of all the Stream's monitors. */
  readonly ids: ReadonlyArray<string>
  /**
   * This program's monitors on the network. Null for a `Feed.stream` without `ifChanged`, which follows the stored ones
   * through their edits, because an operator may add an address at any time.
   */
  readonly own: ReadonlyArray<Scannable> | null
  /** Whether the reader gets each match once and in order, with an undo in place of retractions and late matches. */
  readonly isTable: boolean
  readonly typing: Typing
  /** Whether a monitor is disabled where it is stored. */
  readonly isDisabled: (monitor: string) => boolean
  readonly journalDepth: () => number
  readonly emit: (step: Step) => Effect.Effect<unknown>
}

/** The last cursor before another. */
export const justBefore = ({ primary, secondary }: Cursor): Cursor =>
  secondary === 0 ? startOf(primary) : { primary, secondary: secondary - 1 }

export class Lane {
  readonly options: LaneOptions
  readonly network: string
  place: Place
  /** The undo that the next step begins with. */
  undo: Cursor | null
  isCurrent = false
  /**
   * Set once a lane that follows the stored monitors has joined the feed. It then stays there through edits and skipped
   * blocks, whose matches a backfill or a recheck brings late.
   */
  trustsFeed: boolean
  /** Hashes of the scanned blocks that a reorg can still replace, oldest first. They tell how far back it goes. */
  scanAnchors: Array<Anchor> = []
  /** The newest confirmed primary that a node has told. Null until it has, and again after a rollback. */
  head: number | null = null
  /** Notified when `head` is forgotten or told. */
  readonly headChanged = new Signal()
  /** The last primary of the scan that is under way. */
  scansTo: number | null = null
  /** Why it cannot read the node, and since when in ms. */
  stall: { readonly reason: string; readonly since: number } | null = null
  /** Set now and then for a table. A step then goes out even if it tells nothing. */
  isStepDue = false

  constructor(options: LaneOptions, start: Pick<Lane, "place" | "undo" | "trustsFeed">) {
    this.options = options
    this.network = options.network
    this.place = start.place
    this.undo = start.undo
    this.trustsFeed = start.trustsFeed
  }

  /** Gives the reader a step, and waits until there is room for it. */
  readonly send = Effect.fnUntraced(function* (
    this: Lane,
    items: ReadonlyArray<Found>,
    after: Place,
    isCurrent = false,
  ) {
    const step = { network: this.network, undo: this.undo, before: this.place, items, after, isCurrent }
    this.place = after
    this.undo = null
    this.isCurrent = isCurrent
    this.isStepDue = false
    yield* this.options.emit(step)
  })

  /** Like `send`, but leaves out a step that tells nothing. */
  advance(items: ReadonlyArray<Found>, after: Place, isCurrent: boolean): Effect.Effect<void> {
    if (items.length > 0 || this.undo !== null || (isCurrent && !this.isCurrent) || this.isStepDue)
      return this.send(items, after, isCurrent)
    this.place = after
    this.isCurrent = isCurrent
    return Effect.void
  }

  /**
   * Whether the reader has all that a node has confirmed, and the network has read all that the reader has.
   * @param has the cursor up to which the reader has all matches
   */
  hasCaughtUp({ committed, confirmedHead, isRollingBack }: Snapshot, has = committed): boolean {
    const hasReached =
      this.head !== null && nextOf(minCursor(has, committed)) > Math.max(this.head, confirmedHead ?? -1)
    return hasReached && !isRollingBack && committed.primary >= (this.place.scanAnchor?.primary ?? -1)
  }

  forgetHead(): void {
    this.head = null
    this.headChanged.notify()
  }

  /** Makes the reader undo its matches after a cursor, and returns where that leaves it. */
  takeBack(cursor: Cursor): Cursor {
    const to = maxCursor(cursor, startOf(this.place.first))
    if (!isAfter(this.place.at, to)) return this.place.at
    this.undo = minCursor(this.undo ?? to, to)
    return to
  }

  /** Leaves the feed, and reads the node after a cursor. The anchor must prove the fork of what the reader keeps. */
  scanAfter(cursor: Cursor, scanAnchor: Anchor | null): void {
    const at = this.takeBack(cursor)
    this.scanAnchors = this.scanAnchors.filter(({ primary }) => primary <= at.primary)
    const ofFeed = { at, anchor: null, isUnsure: false, wentBackAt: 0 }
    this.place = { ...this.place, ...ofFeed, scanned: at, scanAnchor, isScanning: true }
  }

  /** The last cursor that no reorg of a primary can have reached. */
  finalBefore(primary: number): Cursor {
    return endOf(primary - this.options.journalDepth())
  }
}
