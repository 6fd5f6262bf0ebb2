import { Effect, Latch } from "effect"
import { Recent } from "./recent.ts"

/** A block as it is told that it is the newest. */
export interface HeadId {
  readonly number: number
  readonly hash: string
}

export interface AnnouncedHead extends HeadId {
  readonly parentHash: string | null
}

/** Waits, in ms, before the polls that follow one which did not find an announced block: the node may be a moment late. */
const REPOLL_MS = [20, 40, 80, 160, 320, 640]

/** Polls beyond those of the interval that may bring nothing until an announcement is found to be true. */
const TRUST = 16

/** New blocks in a row that polls found and nobody announced: the socket is silent, or speaks of something else. */
const UNANNOUNCED = 3

/** Announced blocks that are remembered. */
const REMEMBERED = 64

/** Whether `head` cannot be on the same fork as the block announced before it. */
const replaces = (head: AnnouncedHead, last: HeadId): boolean =>
  head.number <= last.number || (head.number === last.number + 1 && (head.parentHash ?? last.hash) !== last.hash)

/**
 * What a WebSocket announces, weighed against what polls find. Announcements only end a wait early: what is not true of
 * them costs a few polls, then they are ignored until one of them is found by an ordinary poll.
 */
export class HeadAnnouncements {
  readonly #announced = new Recent(REMEMBERED)
  readonly #arrived = Latch.makeUnsafe(false)
  readonly #silent = Latch.makeUnsafe(false)
  readonly #proven = Latch.makeUnsafe(false)
  readonly #reorganised = Latch.makeUnsafe(false)
  readonly #lost = Latch.makeUnsafe(false)
  #isOpen = false
  /** Whether a poll began since the connection opened: blocks before that are never announced. */
  #isCaughtUp = false
  /** Whether a block was not announced since the last one that was. It outlasts the connection. */
  #hasMissed = false
  #lastAnnounced: HeadId | null = null
  #polled: HeadId | null = null
  /** Announced, and not found yet. */
  #awaited: HeadId | null = null
  #tries = 0
  #trust = TRUST
  #unannounced = 0
  /** The last block that was announced and found. */
  #proof = ""
  #isEarly = false
  #isOverdue = false

  /** Completes when an announcement of the present connection was found to be true. */
  get proof(): Effect.Effect<void> {
    return this.#proven.await
  }

  /** An announced block that the next poll may find; null if there is none that is worth looking for. */
  get awaited(): HeadId | null {
    return this.#trust > 0 ? this.#awaited : null
  }

  /** Whether an announced block could not be found since the last new one. */
  get isOverdue(): boolean {
    return this.#isOverdue
  }

  /** Whether the connection can be relied on to announce the next block. */
  get isWorking(): boolean {
    return this.#isCaughtUp && !this.#hasMissed && !this.#isOverdue && this.#trust > 0
  }

  /** Whether an announcement caused the last poll. */
  get hasCausedPoll(): boolean {
    return this.#isEarly
  }

  /** Completes when polls find new blocks and the open connection announces none of them. */
  get silence(): Effect.Effect<void> {
    return this.#silent.await
  }

  /** A connection is open. */
  opened(): void {
    this.#isOpen = true
    this.#unannounced = 0
    this.#announced.clear()
    this.#proven.closeUnsafe()
    this.#silent.closeUnsafe()
  }

  /** It is over. */
  closed(): void {
    if (this.isWorking) this.#lost.openUnsafe()
    this.#isOpen = false
    this.#isCaughtUp = false
    this.#awaited = null
  }

  /** The connection tells of a new block. */
  announce(head: AnnouncedHead): void {
    const last = this.#lastAnnounced ?? this.#polled
    const isFork = last !== null && !this.#announced.has(head.hash) && replaces(head, last)
    this.#lastAnnounced = head
    this.#announced.add(head.hash)
    const polled = this.#polled
    if (polled?.hash === head.hash) this.#prove(head.hash)
    else if (polled === null || isFork || head.number >= polled.number) {
      this.#awaited = head
      this.#tries = 0
      if (this.#trust > 0) this.#arrived.openUnsafe()
      if (isFork) this.#reorganised.openUnsafe()
    }
  }

  /** A poll begins: it answers all that was announced before. */
  polling(): void {
    this.#isCaughtUp = this.#isOpen
    this.#reorganised.closeUnsafe()
    this.#lost.closeUnsafe()
    this.#arrived.closeUnsafe()
  }

  /** A poll found this block to be the newest. */
  polled(head: HeadId): void {
    const isNew = this.#polled?.hash !== head.hash
    if (isNew && this.#isOpen && this.#polled !== null && !this.#announced.has(head.hash)) this.#hasMissed = true
    this.#polled = { number: head.number, hash: head.hash }
    if (isNew) this.#isOverdue = false
    if (isNew && this.#announced.has(head.hash)) this.#prove(head.hash)
    else if (isNew && this.#isOpen && ++this.#unannounced === UNANNOUNCED) this.#silent.openUnsafe()
    if (!isNew && this.#isEarly) this.#trust--
    if (this.#awaited === null) return
    if (this.#awaited.hash === head.hash || this.#awaited.number < head.number) this.#stopAwaiting()
    else if (this.#isEarly && ++this.#tries > REPOLL_MS.length) {
      this.#stopAwaiting()
      this.#isOverdue = true
    }
  }

  /**
   * Waits `ms`, or until a block is announced or the connection is lost; less if an announced block was not found yet.
   *
   * @param holdMs an announcement ends the wait no sooner than this, unless it shows a reorganisation
   */
  wait(ms: number, holdMs: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      const repoll = this.awaited === null ? Effect.never : Effect.sleep(REPOLL_MS[Math.max(0, this.#tries - 1)]!)
      const hold = holdMs === 0 ? Effect.void : Effect.timeoutOption(this.#reorganised.await, holdMs)
      this.#isEarly = false
      const announced = Effect.map(Effect.andThen(hold, Effect.raceFirst(this.#arrived.await, repoll)), () => {
        this.#isEarly = true
      })
      return Effect.raceAllFirst([announced, Effect.sleep(ms), this.#lost.await])
    })
  }

  /** Each block proves an announcement once, however often it is repeated. */
  #prove(hash: string): void {
    if (this.#proof === hash) return
    this.#proof = hash
    this.#proven.openUnsafe()
    this.#trust = TRUST
    this.#hasMissed = false
    this.#unannounced = 0
  }

  #stopAwaiting(): void {
    this.#awaited = null
    this.#arrived.closeUnsafe()
  }
}
