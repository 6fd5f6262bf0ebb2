import type { InferEntity } from "@mikro-orm/core"
import { Result } from "effect"
import { type Cursor, isAfter } from "../model/cursor.ts"
import type { PipelineEntity } from "./entities/rows.ts"
import { Held } from "./error.ts"
import { firstNumber, generationOfEpoch } from "./generation.ts"

/** The lease that a process requests for a network. */
export interface Lease {
  /** Identifies this runtime among all that ever used the database. */
  readonly holder: string
  /** How long the lease lasts without renewal, in ms. */
  readonly ms: number
  /** Whether another holder's process is known to have exited, so that its lease can be taken at once. */
  readonly isGone: (holder: string) => boolean
}

/** A claim on a network. Each write carries it and is refused if a later epoch exists. */
export interface Owner {
  readonly network: string
  readonly epoch: number
}

export interface NetworkProgress {
  readonly network: string
  /** The cursor of the last stored batch. Null until the start is resolved. */
  readonly committed: Cursor | null
  /** The cursor at or before which everything is finished. It is never after `committed`. */
  readonly checkpoint: Cursor | null
  /** When the checkpoint was written, in ms. */
  readonly checkpointAt: number
  readonly feedPosition: number
  /** The resolved start. A rollback never goes back further. */
  readonly start: Cursor | null
  /** Whether an operator has paused the network. */
  readonly paused: boolean
}

/** How much of a network's past is stored. */
export interface History {
  /** Whether it has never advanced from its start. */
  readonly isUnread: boolean
  /** The first primary of the journal. No match, delivery or gate hit was pruned from there on. */
  readonly journalFrom: number
}

/** The result of a rollback. */
export interface RolledBack {
  /** Where the network resumes. */
  readonly to: Cursor | null
  /** Whether the checkpoint moved. False if it was already at or before `from`. */
  readonly moved: boolean
  /**
   * Set if the journal does not reach back to `from`, so that some delivered matches may not have been retracted. The
   * value is the highest primary that the checkpoint ever reached, from which the journal depth counts.
   */
  readonly gap: number | null
  /** Set if sinks of backfills may lack matches now. */
  readonly warnings?: ReadonlyArray<string>
}

/** What a `NetworkRow` reads and writes back. */
export const NETWORK_FIELDS = [
  "epoch",
  "deleted",
  "leaseOwner",
  "leaseUntil",
  "committedPrimary",
  "committedSecondary",
  "checkpointPrimary",
  "checkpointSecondary",
  "checkpointAt",
  "feedPosition",
  "startPrimary",
  "startSecondary",
  "highPrimary",
  "sweptPrimary",
  "prunedPrimary",
  "paused",
  "invalidations",
  "confirmedHead",
] as const

type StoredNetwork = {
  readonly [K in (typeof NETWORK_FIELDS)[number]]: Exclude<InferEntity<typeof PipelineEntity>[K], undefined>
}

/** A network's row in `pipelines`, with the rules for claims, progress and rollbacks that both databases share. */
export class NetworkRow {
  dirty = false
  readonly id: string
  epoch: number
  deleted: boolean
  leaseOwner: string | null
  leaseUntil: number
  committed: Cursor | null
  checkpoint: Cursor | null
  checkpointAt: number
  feedPosition: number
  /** The highest primary that the checkpoint ever reached. Pruning is measured from it. */
  highPrimary: number | null
  start: Cursor | null
  /** The highest bound below which rows were pruned. */
  sweptPrimary: number | null
  /** Rows at or before this primary may have been pruned before a rollback could retract them. */
  prunedPrimary: number | null
  paused: boolean
  /** The number of completed rollbacks. */
  invalidations: number
  /** The newest confirmed primary that the source knew of at the last commit, or null. It shows Streams that more is to come. */
  confirmedHead: number | null

  constructor(id: string, row: StoredNetwork) {
    this.id = id
    this.epoch = row.epoch
    this.deleted = row.deleted === 1
    this.leaseOwner = row.leaseOwner
    this.leaseUntil = row.leaseUntil
    this.committed = cursorOf(row.committedPrimary, row.committedSecondary)
    this.checkpoint = cursorOf(row.checkpointPrimary, row.checkpointSecondary)
    this.checkpointAt = row.checkpointAt
    this.feedPosition = row.feedPosition
    this.start = cursorOf(row.startPrimary, row.startSecondary)
    this.highPrimary = row.highPrimary
    this.sweptPrimary = row.sweptPrimary
    this.prunedPrimary = row.prunedPrimary
    this.paused = row.paused === 1
    this.invalidations = row.invalidations
    this.confirmedHead = row.confirmedHead
  }

  /** A network that has never been claimed. */
  static unclaimed(id: string): NetworkRow {
    return new NetworkRow(id, {
      epoch: 0,
      deleted: 0,
      leaseOwner: null,
      leaseUntil: 0,
      committedPrimary: null,
      committedSecondary: null,
      checkpointPrimary: null,
      checkpointSecondary: null,
      checkpointAt: 0,
      feedPosition: 0,
      startPrimary: null,
      startSecondary: null,
      highPrimary: null,
      sweptPrimary: null,
      prunedPrimary: null,
      paused: 0,
      invalidations: 0,
      confirmedHead: null,
    })
  }

  /** The column values, in the order of `NETWORK_FIELDS`. */
  get values(): ReadonlyArray<string | number | null> {
    const row: StoredNetwork = {
      epoch: this.epoch,
      deleted: this.deleted ? 1 : 0,
      leaseOwner: this.leaseOwner,
      leaseUntil: this.leaseUntil,
      committedPrimary: this.committed?.primary ?? null,
      committedSecondary: this.committed?.secondary ?? null,
      checkpointPrimary: this.checkpoint?.primary ?? null,
      checkpointSecondary: this.checkpoint?.secondary ?? null,
      checkpointAt: this.checkpointAt,
      feedPosition: this.feedPosition,
      startPrimary: this.start?.primary ?? null,
      startSecondary: this.start?.secondary ?? null,
      highPrimary: this.highPrimary,
      sweptPrimary: this.sweptPrimary,
      prunedPrimary: this.prunedPrimary,
      paused: this.paused ? 1 : 0,
      invalidations: this.invalidations,
      confirmedHead: this.confirmedHead,
    }
    return NETWORK_FIELDS.map((name) => row[name])
  }

  /** The network's progress, or null if it is deleted. */
  get progress(): NetworkProgress | null {
    if (this.deleted) return null
    const { id: network, committed, checkpoint, checkpointAt, feedPosition, start, paused } = this
    return { network, committed, checkpoint, checkpointAt, feedPosition, start, paused }
  }

  /** The life of a match that has no row. In a journal gap, it is higher than any life that may have been pruned. */
  firstLife({ primary }: Cursor): number {
    const isInGap = this.prunedPrimary !== null && primary <= this.prunedPrimary
    return isInGap ? this.highestLife : this.lifeAfter(0)
  }

  /**
   * A life that is higher than any that a rollback has retracted, because each rollback ends at most one life of a
   * match.
   */
  get highestLife(): number {
    return this.lifeAfter(0) + this.invalidations
  }

  /** The life that follows a retracted one. After a restore, it is higher than any life that may have been lost. */
  lifeAfter(life: number): number {
    return Math.max(life, generationOfEpoch(this.epoch)) + 1
  }

  /**
   * Takes over the network with the next epoch, if the lease allows it. A deleted network starts from scratch once it
   * is created again.
   * @param exists whether the network is defined; only used for a deleted one
   */
  claim(lease: Lease, now: number, exists: boolean, generation: number): Result.Result<Owner, Held> {
    if (this.deleted && !exists) return Result.fail(new Held({ network: this.id, holder: "nobody" }))
    const holder = this.leaseOwner
    const free = holder === null || holder === lease.holder || this.leaseUntil <= now || lease.isGone(holder)
    if (!free) return Result.fail(new Held({ network: this.id, holder }))
    // A network that is missing from a restored backup may have existed after it.
    this.epoch = Math.max(this.epoch, firstNumber(generation)) + 1
    this.feedPosition = Math.max(this.feedPosition, firstNumber(generation))
    this.deleted = false
    this.leaseOwner = lease.holder
    this.leaseUntil = now + lease.ms
    this.dirty = true
    return Result.succeed({ network: this.id, epoch: this.epoch })
  }

  renew(ms: number, now: number): void {
    this.leaseUntil = now + ms
    this.dirty = true
  }

  handOver({ holder, ms }: Pick<Lease, "holder" | "ms">, now: number): void {
    this.leaseOwner = holder
    this.renew(ms, now)
  }

  release(): void {
    this.leaseOwner = null
    this.leaseUntil = 0
    this.dirty = true
  }

  /** Stores the resolved start, unless there is one. */
  begin(start: Cursor, now: number): void {
    if (this.committed !== null) return
    this.start = start
    this.advanceCommitted(start)
    this.advanceCheckpoint(start, now)
  }

  /** Replaces the start of a network that never advanced from it. Returns whether it did. */
  replaceStart(start: Cursor, now: number): boolean {
    if (!this.#isUnread) return false
    this.committed = null
    this.checkpoint = null
    this.highPrimary = null
    this.begin(start, now)
    return true
  }

  /** Moves the start back, so that a rewind can reach `to`. */
  lowerStart(to: Cursor): void {
    if (this.start === null || !isAfter(this.start, to)) return
    this.start = to
    this.dirty = true
  }

  history(journalDepth: number): History {
    return { isUnread: this.#isUnread, journalFrom: this.#journalFrom(journalDepth) }
  }

  get #isUnread(): boolean {
    return (
      this.start !== null && this.committed !== null && !isAfter(this.committed, this.start) && this.invalidations === 0
    )
  }

  /**
   * The first primary of the journal. It is not before what was pruned, since earlier pruning may have used another
   * depth.
   */
  #journalFrom(journalDepth: number): number {
    return Math.max((this.highPrimary ?? -Infinity) - journalDepth, this.sweptPrimary ?? -Infinity)
  }

  pause(paused: boolean): void {
    this.paused = paused
    this.dirty = true
  }

  /** Allocates `count` feed positions and returns the first. */
  takePositions(count: number): number {
    const first = this.feedPosition + 1
    this.feedPosition += count
    this.dirty = true
    return first
  }

  advanceCommitted(to: Cursor, confirmedHead: number | null = null): void {
    if (this.committed !== null && !isAfter(to, this.committed)) return
    this.committed = to
    this.confirmedHead = confirmedHead
    this.dirty = true
  }

  /** Moves the checkpoint forward, at most to `committed`. */
  advanceCheckpoint(to: Cursor, now: number): void {
    if (this.committed === null) return
    const target = isAfter(to, this.committed) ? this.committed : to
    if (this.checkpoint !== null && !isAfter(target, this.checkpoint)) return
    this.checkpoint = target
    this.checkpointAt = now
    this.highPrimary = Math.max(this.highPrimary ?? target.primary, target.primary)
    this.dirty = true
  }

  /** Records that rows below `bound` were pruned. */
  sweep(bound: number): void {
    if (this.sweptPrimary !== null && bound <= this.sweptPrimary) return
    this.sweptPrimary = bound
    this.dirty = true
  }

  /** Moves the cursors back to `from`, but not before the start. */
  finishRollback(from: Cursor, journalDepth: number, now: number): RolledBack & { readonly target: Cursor } {
    const floor = this.#journalFrom(journalDepth)
    const gap = from.primary < floor ? this.highPrimary : null
    if (gap !== null) this.prunedPrimary = Math.max(this.prunedPrimary ?? floor, floor)
    const target = this.start !== null && isAfter(this.start, from) ? this.start : from
    const moved = this.#moveBack(target, now)
    this.invalidations++
    return { to: this.committed, moved, gap, target }
  }

  /** Moves the cursors back to `to`. Returns whether the checkpoint moved. */
  #moveBack(to: Cursor, now: number): boolean {
    const moved = this.checkpoint !== null && isAfter(this.checkpoint, to)
    if (moved) {
      this.checkpoint = to
      this.checkpointAt = now
    }
    if (this.committed !== null && isAfter(this.committed, to)) this.committed = to
    this.confirmedHead = null
    this.dirty = true
    return moved
  }
}

export const cursorOf = (primary: number | null, secondary: number | null): Cursor | null =>
  primary === null || secondary === null ? null : { primary, secondary }
