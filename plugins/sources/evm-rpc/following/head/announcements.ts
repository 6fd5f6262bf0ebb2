import { Effect, Latch } from "effect"
import { BoundedMap } from "../../../../../core/base/bounded-map.ts"
import type { SubscriptionListener } from "../../rpc/subscription.ts"
import { isWordHex, readHash, readObject, readQuantity } from "../../wire/values.ts"

export interface HeadId {
  readonly number: number
  readonly hash: string
}

interface AnnouncedHead extends HeadId {
  readonly parentHash: string | null
}

/** The waits between polls that do not find an announced block. The polled node may be slightly late. */
const REPOLL_MS = [20, 40, 80, 160, 320, 640]

/** Announcements are ignored after this many extra polls found nothing, until one proves true. */
const TRUST = 16

/** The socket counts as silent after polls found this many unannounced blocks in a row. */
const UNANNOUNCED = 3

/** Announced blocks that are remembered. */
const REMEMBERED = 64

/** Whether `head` cannot be on the same fork as the block announced before it. */
const replaces = (head: AnnouncedHead, last: HeadId): boolean =>
  head.number <= last.number || (head.number === last.number + 1 && (head.parentHash ?? last.hash) !== last.hash)

/**
 * Checks the heads that a WebSocket announces against the results of polls. An announcement only ends a wait early.
 * False ones cost a few polls; after that all are ignored until a regular poll confirms one.
 */
export class HeadAnnouncements {
  /** The blocks that were announced lately. They are remembered because nodes announce a block more than once. */
  readonly #announced = new BoundedMap<string, true>(REMEMBERED)
  readonly #arrived = Latch.makeUnsafe(false)
  readonly #silent = Latch.makeUnsafe(false)
  readonly #proven = Latch.makeUnsafe(false)
  readonly #reorganised = Latch.makeUnsafe(false)
  readonly #lost = Latch.makeUnsafe(false)
  #isOpen = false
  /** Whether a poll began since the connection opened: blocks before that are never announced. */
  #isCaughtUp = false
  /** Whether a block went unannounced since the last confirmed announcement. Kept across connections. */
  #hasMissed = false
  #lastAnnounced: HeadId | null = null
  #polled: HeadId | null = null
  /** The block that was announced, and that no poll has found yet. */
  #awaited: HeadId | null = null
  #tries = 0
  #trust = TRUST
  #unannounced = 0
  /** The hash of the last block that was announced and found. */
  #proof = ""
  #isEarly = false
  #isOverdue = false

  /** Completes when a poll confirms an announcement of the current connection. */
  get proof(): Effect.Effect<void> {
    return this.#proven.await
  }

  /** The announced block that the next poll may find; null if there is none or announcements are ignored. */
  get awaited(): HeadId | null {
    return this.#trust > 0 ? this.#awaited : null
  }

  /** Whether polls gave up on an announced block since the head last changed. */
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

  /** Called when a run begins: no announcement causes its first poll. */
  runBegins(): void {
    this.#isEarly = false
  }

  opened(): void {
    this.#isOpen = true
    this.#unannounced = 0
    this.#announced.clear()
    this.#proven.closeUnsafe()
    this.#silent.closeUnsafe()
  }

  closed(): void {
    if (this.isWorking) this.#lost.openUnsafe()
    this.#isOpen = false
    this.#isCaughtUp = false
    this.#awaited = null
  }

  announce(head: AnnouncedHead): void {
    const last = this.#lastAnnounced ?? this.#polled
    const isFork = last !== null && !this.#announced.has(head.hash) && replaces(head, last)
    this.#lastAnnounced = head
    this.#announced.renew(head.hash, true)
    const polled = this.#polled
    if (polled?.hash === head.hash) this.#prove(head.hash)
    else if (polled === null || isFork || head.number >= polled.number) {
      this.#awaited = head
      this.#tries = 0
      if (this.#trust > 0) this.#arrived.openUnsafe()
      if (isFork) this.#reorganised.openUnsafe()
    }
  }

  /** Called when a poll begins. That poll covers all earlier announcements. */
  polling(): void {
    this.#isCaughtUp = this.#isOpen
    this.#reorganised.closeUnsafe()
    this.#lost.closeUnsafe()
    this.#arrived.closeUnsafe()
  }

  /** Called with the head that a poll found. */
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
   * @param holdMs an announcement ends the wait no sooner than this, unless it shows a reorg
   */
  wait(ms: number, holdMs: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      const repollMs = REPOLL_MS[Math.max(0, this.#tries - 1)]!
      const arrival: Effect.Effect<unknown> =
        this.awaited === null ? this.#arrived.await : Effect.timeoutOption(this.#arrived.await, repollMs)
      const hold = holdMs === 0 ? Effect.void : Effect.timeoutOption(this.#reorganised.await, holdMs)
      this.#isEarly = false
      const announced = Effect.map(Effect.andThen(hold, arrival), () => {
        this.#isEarly = true
      })
      return Effect.raceAllFirst([announced, Effect.sleep(ms), this.#lost.await])
    })
  }

  /** Notes that a poll has confirmed an announcement. Each block counts once, however often it is announced. */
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

/**
 * The largest message that the WebSocket accepts. A header is a few kilobytes, but some chains put much into
 * `extraData`.
 */
const MAX_BYTES = 256 * 1024

/** The most messages that may be queued. Each announcement is handled at once, so few ever are. */
const MAX_WAITING = 256

const readHead = (result: unknown): AnnouncedHead => {
  const head = readObject(result, "a block")
  return {
    number: readQuantity(head["number"], "the number of a block"),
    hash: readHash(head["hash"], "the hash of a block"),
    parentHash: isWordHex(head["parentHash"]) ? head["parentHash"].toLowerCase() : null,
  }
}

/** Passes the notifications of a `newHeads` subscription to `announcements`. */
export const headListener = (announcements: HeadAnnouncements): SubscriptionListener<AnnouncedHead> => ({
  what: "new blocks",
  otherwise: "new blocks are found by polling until it is back",
  subscriptions: [["newHeads"]],
  maxBytes: MAX_BYTES,
  maxWaiting: MAX_WAITING,
  read: readHead,
  receive: (head) => Effect.sync(() => announcements.announce(head)),
  opened: () => announcements.opened(),
  closed: () => announcements.closed(),
  proof: announcements.proof,
  silence: announcements.silence,
})
