/*
 * Reads the receipts that one network has for one sink. receipts.ts says what a receipt is, and which one a delivery leaves.
 *
 * A receipt is stored with the outcome of its delivery, and that write runs in the background. The next delivery may need
 * it sooner. So a receipt stays in memory from `add` until `stored`, and reads take those in memory into account.
 *
 * For example, a chat accepts an alert and keeps the message id 17. The resolution is sent 2 ms later, before that outcome
 * is stored. `read` finds no receipt in the database, but returns 17 from memory, so the sink can edit its message.
 */
import { Clock, Effect } from "effect"
import { alertIdIn } from "../../model/incident.ts"
import type { Receipt } from "../../storage/storage.ts"
import type { OwnedNetwork } from "../ownership/owned-network.ts"
import { readFirings } from "./envelope.ts"
import { type Lives, newestOf, withReceipt } from "./receipts.ts"

/** Keys per read, which keeps it to a few ms. */
const PAGE = 500

/** The `after` of the page that follows this one; null if this is the last. */
const afterOfNextPage = (page: ReadonlyArray<Receipt>, limit: number): string | null =>
  page.length < limit ? null : page.at(-1)!.key

/** A network's receipts for one sink: those in the database, and those of outcomes that are not stored yet. */
export class SinkReceipts {
  readonly sink: string
  readonly #owned: OwnedNetwork["Service"]
  readonly #unstored = new Map<string, Lives>()
  #isUsed: boolean | null = null
  #version = 0

  constructor(owned: OwnedNetwork["Service"], sink: string) {
    this.#owned = owned
    this.sink = sink
  }

  /**
   * Whether the sink has any receipts; null until `read` has asked the database. Only the network's owner adds
   * receipts, so it asks once.
   */
  get isUsed(): boolean | null {
    return this.#isUsed
  }

  /** A number that grows whenever a receipt is added. */
  get version(): number {
    return this.#version
  }

  /** Whether the database has every receipt that was added. */
  get areStored(): boolean {
    return this.#unstored.size === 0
  }

  /** Adds the receipt of an outcome that is about to be stored. */
  add(receipt: Receipt): void {
    this.#isUsed = true
    this.#version++
    const lives = this.#unstored.get(receipt.key) ?? []
    this.#unstored.set(receipt.key, withReceipt(lives, receipt))
  }

  /** Reports that a receipt has been stored with its outcome. A newer one of the same key and life stays in memory. */
  stored(receipt: Receipt): void {
    const lives = this.#unstored.get(receipt.key) ?? []
    const remaining = lives.filter((unstored) => unstored !== receipt)
    if (remaining.length === 0) this.#unstored.delete(receipt.key)
    else this.#unstored.set(receipt.key, remaining)
  }

  /** Adds the receipts of these keys to `into`. It adds nothing if the sink has no receipts at all. */
  readonly read = Effect.fnUntraced(
    { self: this },
    function* (this: SinkReceipts, keys: ReadonlyArray<string>, into: Map<string, Lives>) {
      const { network, storage } = this.#owned
      if (this.#isUsed === null && keys.length > 0) {
        const hasAny = yield* storage.hasReceipts(network, this.sink)
        // `add` may have set it during the read.
        this.#isUsed ??= hasAny
      }
      if (!this.#isUsed) return

      for (let start = 0; start < keys.length; start += PAGE) {
        const page = keys.slice(start, start + PAGE)
        // Look in memory first. In the other order, a receipt that is stored in between would be found in neither place.
        const inMemory = page.map((key) => ({ key, unstored: this.#unstored.get(key) ?? [] }))
        const stored = yield* storage.receipts(network, this.sink, page)
        const storedByKey = Map.groupBy(stored, ({ key }) => key)
        for (const { key, unstored } of inMemory) {
          into.set(key, unstored.reduce(withReceipt, storedByKey.get(key) ?? []))
        }
      }
    },
  )

  /**
   * A page of the values of the matches without an alert that the sink must still refresh (`refreshMatchesMs`), and the
   * `after` of the next page.
   */
  readonly lasting = Effect.fnUntraced({ self: this }, function* (this: SinkReceipts, after: string, limit: number) {
    const { network, storage } = this.#owned
    const unstoredKeys = new Set(this.#unstored.keys())
    const now = yield* Clock.currentTimeMillis
    const page = yield* storage.lastingReceipts(network, this.sink, { after, limit, now })

    const values: Array<string> = []
    for (const { key, value } of page) {
      // An outcome that is not stored yet may be that of the match's retraction, which ends the refreshes.
      if (value !== null && !unstoredKeys.has(key)) values.push(value)
    }
    return { values, next: afterOfNextPage(page, limit) }
  })

  /** A page of the values of the alerts that still fire, and the `after` of the next page. Call it between attempts. */
  readonly firing = Effect.fnUntraced({ self: this }, function* (this: SinkReceipts, after: string, limit: number) {
    const { network, storage } = this.#owned
    const unstoredByKey = new Map(this.#unstored)
    const page = yield* storage.firingReceipts(network, this.sink, { after, limit })
    // A receipt still says `firing` if the sink never got the resolution, as when that is a dead letter. So the gate is
    // asked too.
    const alertKeys = page.map(({ monitor, alertKey }) => ({ monitor, key: alertKey! }))
    const firingAlerts = yield* readFirings(this.#owned, alertKeys)

    const values: Array<string> = []
    for (const stored of page) {
      const unstored = unstoredByKey.get(stored.key) ?? []
      const { status, value } = newestOf(unstored.reduce<Lives>(withReceipt, [stored]))!
      const stillFires = status === "firing" && firingAlerts.has(alertIdIn(stored.key))
      if (stillFires && value !== null) values.push(value)
    }
    return { values, next: afterOfNextPage(page, limit) }
  })
}
