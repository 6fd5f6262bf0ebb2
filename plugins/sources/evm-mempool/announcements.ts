import { Effect, Latch } from "effect"
import type { SubscriptionListener } from "../evm-rpc/rpc/subscription.ts"
import { readSighting, type Sighting } from "./pending.ts"

/** The largest message of the socket. Nodes usually limit a transaction to 128 KiB, and hex doubles that. */
const MAX_BYTES = 2 ** 20

/** The most messages that wait to be read. It is enough for a burst, such as after a block. */
const MAX_WAITING = 8192

/** With this many transactions buffered, the socket is not read until they are taken or the connection ends. */
const MAX_BUFFERED = 20_000

/** The connection counts as silent after this many polls in a row found transactions that it did not announce. */
const UNANNOUNCED = 3

/** An error is reported after this many lost connections in a row. */
const SILENT_LOSSES = 3

/** Buffers what a subscription to pending transactions announces, and checks it against the results of polls. */
export class PendingAnnouncements implements SubscriptionListener<Sighting> {
  readonly what = "pending transactions"
  readonly otherwise = "pending transactions are found by polling until it is back"
  /**
   * The parameters of the subscriptions to try, in order. Whole transactions save a request each, but not all nodes
   * send them.
   */
  readonly subscriptions = [["newPendingTransactions", true], ["newPendingTransactions"]]
  readonly maxBytes = MAX_BYTES
  readonly maxWaiting = MAX_WAITING
  readonly read = readSighting
  readonly #changed = Latch.makeUnsafe(false)
  readonly #hasCapacity = Latch.makeUnsafe(true)
  readonly #proven = Latch.makeUnsafe(false)
  readonly #silent = Latch.makeUnsafe(false)
  #sightings: Array<Sighting> = []
  #isOpen = false
  #isDown = false
  /** Whether anything was announced since the last poll. */
  #hasAnnounced = false
  #unannounced = 0
  #losses = 0
  #reason = ""

  get proof(): Effect.Effect<void> {
    return this.#proven.await
  }

  get silence(): Effect.Effect<void> {
    return this.#silent.await
  }

  /** Completes when there is something to take, or when the connection opens or closes. */
  get change(): Effect.Effect<void> {
    return this.#changed.await
  }

  /** Whether the connection is lost or could not be opened. */
  get isDown(): boolean {
    return this.#isDown
  }

  /** Whether the connection is open and the last poll did not find it silent. */
  get isTrusted(): boolean {
    return this.#isOpen && this.#unannounced === 0
  }

  /**
   * Why the connection was last lost, once that has happened several times in a row; otherwise null. The error outlasts
   * a reconnection, until a connection proves to work.
   */
  get error(): string | null {
    return this.#losses < SILENT_LOSSES ? null : `${this.#reason}; ${this.otherwise}`
  }

  opened(): void {
    this.#isOpen = true
    this.#isDown = false
    this.#hasAnnounced = false
    this.#unannounced = 0
    this.#proven.closeUnsafe()
    this.#silent.closeUnsafe()
    this.#changed.openUnsafe()
  }

  closed(reason: string): void {
    this.#isOpen = false
    this.#isDown = true
    this.#reason = reason
    this.#losses++
    this.#changed.openUnsafe()
  }

  receive(sighting: Sighting): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.#hasAnnounced = true
      this.#prove()
      this.#sightings.push(sighting)
      this.#changed.openUnsafe()
      if (this.#sightings.length >= MAX_BUFFERED) this.#hasCapacity.closeUnsafe()
      return this.#hasCapacity.await
    })
  }

  /** Returns the buffered announcements and empties the buffer. */
  take(): ReadonlyArray<Sighting> {
    const sightings = this.#sightings
    this.#sightings = []
    this.#changed.closeUnsafe()
    this.#hasCapacity.openUnsafe()
    return sightings
  }

  /**
   * Notes the result of a poll, by which a silent connection is noticed.
   * @param hasNews whether the poll found a transaction that was not seen before
   */
  polled(hasNews: boolean): void {
    if (!this.#isOpen) return
    if (hasNews && !this.#hasAnnounced) {
      if (++this.#unannounced === UNANNOUNCED) this.#silent.openUnsafe()
    } else {
      this.#unannounced = 0
      this.#prove()
    }
    this.#hasAnnounced = false
  }

  #prove(): void {
    this.#losses = 0
    this.#proven.openUnsafe()
  }
}
