import type { Header } from "../../wire/header.ts"
import { regularIntervals } from "./regular-blocks.ts"

/** The shortest average time between polls, unless `poll_interval_ms` is shorter still: under two requests a second. */
export const SPACING_MS = 600

/** A `poll_interval_ms` up to this is shortened on fast chains. A longer one was chosen to save requests, and is kept. */
export const DEFAULT_POLL_MS = 1000

/** Announcements that trigger a poll immediately before the spacing applies. */
const BURST = 6

/** Block intervals that the pace is computed from. */
const SAMPLES = 16

/**
 * The longest block interval that is taken from timestamps. A longer one must be measured, because a script may have set
 * the timestamps. After a made-up past with a block every two hours, the next block can come in a second.
 */
const LONGEST_LEARNT_MS = 60_000

/** Polls per block interval while a block of a regular chain is overdue. */
const OVERDUE_POLLS = 12

/** The longest wait, in poll intervals. */
export const LONGEST = 30

/** The shortest wait with a working WebSocket, in poll intervals, and the wait in block intervals. */
const WITH_SOCKET = { polls: 2, blocks: 1.5 } as const

/** On a fast chain, wait slightly longer than the expected blocks take, so that the last one exists. */
const MARGIN = 1.06

interface Sample {
  readonly ms: number
  readonly blocks: number
}

const meanOf = (samples: ReadonlyArray<Sample>): number =>
  samples.reduce((sum, { ms }) => sum + ms, 0) / samples.reduce((sum, { blocks }) => sum + blocks, 0)

/**
 * When to poll next. A chain with regular blocks is polled when the next one is due, a fast chain once for several blocks,
 * any other at `poll_interval_ms`. With a working WebSocket, polls only check that it still works. All times are in ms.
 */
export class PollSchedule {
  readonly #pollMs: number
  readonly #spacingMs: number
  readonly #announcedMs: number
  #samples: ReadonlyArray<Sample> = []
  #head: number | null = null
  #polledAt = 0
  /** When the head was seen to move; null for the first head, whose age is not known. */
  #movedAt: number | null = null
  /** Polls in a row that found a new block. */
  #hits = 0
  /** The time up to which polls have used the budget of one per spacing. */
  #spentUntil = 0

  /** The poll with which the current interval began, and how many blocks each of the last two intervals brought. */
  #interval: { readonly head: number; readonly at: number } | null = null
  #perInterval: ReadonlyArray<number> = []

  /** @param isThrifty whether announcements, too, are answered only about once per interval */
  constructor(pollMs: number, isThrifty = false) {
    this.#pollMs = pollMs
    this.#spacingMs = Math.min(pollMs, SPACING_MS)
    this.#announcedMs = isThrifty ? pollMs : this.#spacingMs
  }

  /** Notes the head that a poll found, and the time `at` which that poll began. */
  polled(head: number, at: number): void {
    const blocks = head - (this.#head ?? head)
    this.#head = head
    this.#polledAt = at
    this.#hits = blocks > 0 ? this.#hits + 1 : 0
    this.#countInterval(head, at)
    if (blocks <= 0) return
    this.#spentUntil = Math.min(Math.max(this.#spentUntil, at), at + BURST * this.#announcedMs) + this.#announcedMs
    if (this.#movedAt !== null) {
      // Blocks that came during a long wait show that the pace has changed.
      const hasSpedUp = blocks > 2 && at - this.#movedAt < 2 * (this.#regularMs ?? 0)
      const kept = hasSpedUp ? [] : this.#samples.slice(1 - SAMPLES)
      this.#samples = [...kept, { ms: Math.max(1, at - this.#movedAt), blocks }]
    }
    this.#movedAt = at
  }

  #countInterval(head: number, at: number): void {
    const begun = this.#interval
    if (begun !== null && at >= begun.at && at - begun.at < this.#pollMs) return
    this.#interval = { head, at }
    if (begun === null) return
    const blocks = Math.round(((head - begun.head) * this.#pollMs) / (at - begun.at))
    this.#perInterval = [...this.#perInterval.slice(-1), Math.max(0, blocks)]
  }

  /** How many blocks an interval usually brings. A single burst does not count. */
  get perInterval(): number {
    return this.#perInterval.length === 0 ? 0 : Math.min(...this.#perInterval)
  }

  /** Whether the pace can be taken from block timestamps. They must agree with the local clock. */
  canLearnFrom({ timestamp }: Header, now: number): boolean {
    const age = now - (timestamp ?? 0) * 1000
    return this.#movedAt === null && age >= -this.#pollMs && age < LONGEST * this.#pollMs
  }

  /** Takes the pace from the timestamps of the newest blocks, oldest first, so that a run need not measure it first. */
  learnFrom(headers: ReadonlyArray<Pick<Header, "timestamp">>): void {
    const times = headers.map(({ timestamp }) => (timestamp ?? 0) * 1000)
    this.#samples = times.slice(1).map((time, i) => ({ ms: time - times[i]!, blocks: 1 }))
    const blockMs = this.#regularMs
    if (blockMs === null || blockMs > LONGEST_LEARNT_MS) this.#samples = []
    else this.#movedAt = times.at(-1)!
  }

  /** Whether the last poll found a new block. */
  get isMoving(): boolean {
    return this.#hits > 0
  }

  /** Whether blocks come so quickly that the next poll follows in a moment. */
  isBusy(now: number, hasSocket: boolean): boolean {
    return this.#fastMs !== null && this.#pollMs <= DEFAULT_POLL_MS && (!hasSocket || this.holdMs(now) > 0)
  }

  /** How many blocks a fast chain has made since the last poll; 0 on other chains, and if polls are too rare to tell. */
  expectedBlocks(now: number): number {
    const blockMs = this.#fastMs
    return blockMs === null || this.#pollMs > DEFAULT_POLL_MS ? 0 : Math.floor((now - this.#polledAt) / blockMs)
  }

  /** How long an announced block has to wait, so that blocks that come quickly are read together. */
  holdMs(now: number): number {
    return Math.max(0, this.#spentUntil - BURST * this.#announcedMs - now)
  }

  /** The wait before the next poll, unless a block is announced. */
  waitMs(now: number, hasSocket: boolean): number {
    const longest = LONGEST * this.#pollMs
    if (hasSocket) {
      const blockMs = this.#samples.length === 0 ? longest / 3 : meanOf(this.#samples)
      const stillMs = now - (this.#movedAt ?? now)
      return Math.min(longest, Math.max(WITH_SOCKET.polls * this.#pollMs, WITH_SOCKET.blocks * blockMs, stillMs))
    }
    const fastMs = this.#fastMs
    if (fastMs !== null && this.#pollMs <= DEFAULT_POLL_MS) {
      const each = fastMs * MARGIN
      const interval = Math.min(this.#pollMs, Math.ceil(this.#spacingMs / each) * each)
      return Math.max(0, this.#polledAt + interval - now)
    }
    const blockMs = this.#regularMs
    if (blockMs === null) return this.#pollMs
    const step = Math.max(this.#pollMs, blockMs / OVERDUE_POLLS)
    // A block found by the first poll may have existed for a while, so each such poll moves the next one earlier.
    const early = (step / 2) * 2 ** Math.max(0, this.#hits - 1)
    const untilDue = this.#movedAt! + blockMs - early - now
    return Math.min(longest, Math.max(step, untilDue))
  }

  /** The block interval of a chain that makes blocks faster than it is polled, and did so until the last poll. */
  get #fastMs(): number | null {
    if (this.#hits < 2 || this.#samples.length === 0) return null
    const blockMs = meanOf(this.#samples.slice(1 - this.#hits))
    return blockMs < this.#spacingMs ? blockMs : null
  }

  /** The block interval of a chain whose blocks come evenly, and slower than polls. */
  get #regularMs(): number | null {
    const samples = this.#samples
    if (samples.length < 2) return null
    const regular = regularIntervals(samples, ({ ms, blocks }) => ms / blocks)
    return regular !== null && regular.median > 2 * this.#pollMs ? meanOf(regular.usual) : null
  }
}
