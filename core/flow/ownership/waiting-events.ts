/*
 * The events and samples that a source has deferred, because they wait for a read. The source's stored records are the only
 * account of them, so the count is the same after a restart, while a network is paused, and on another server.
 */
import { Effect } from "effect"
import { type Cursor, minCursor, startOf } from "../../model/cursor.ts"
import type { Journaling } from "../../plugin/contract/capabilities.ts"
import type { RecordId, SourceRecord } from "../../plugin/contract/source.ts"
import type { Storage } from "../../storage/storage.ts"

/** Records per database read. */
const PAGE = 1000

export interface Waiting {
  readonly count: number
  /** The primary of the oldest waiting event, or Infinity if there is none. */
  readonly from: number
}

/** A running total of waiting events. A network that is far behind has too many records to add them up for each question. */
class Tally implements Waiting {
  count = 0
  /** The number of records at each primary. */
  readonly #records = new Map<number, number>()

  get from(): number {
    return this.#records.keys().reduce((oldest, primary) => Math.min(oldest, primary), Infinity)
  }

  change({ count, from }: Waiting, sign: 1 | -1): void {
    this.count += sign * count
    const records = (this.#records.get(from) ?? 0) + sign
    if (records === 0) this.#records.delete(from)
    else this.#records.set(from, records)
  }
}

export class WaitingEvents {
  readonly #plugin: Journaling
  /** The waiting events, by the value of their record. */
  readonly #records = new Map<string, Waiting & { readonly interest: string | null }>()
  /** The records whose events are committed. A later batch forgets them. */
  readonly #finished = new Set<string>()
  /** The totals of the records that are not finished: by monitor, and under `undefined` for all. */
  readonly #tallies = new Map<string | null | undefined, Tally>()

  constructor(plugin: Journaling = {}) {
    this.#plugin = plugin
  }

  add(records: ReadonlyArray<SourceRecord>): void {
    const { deferralKey, deferredIn } = this.#plugin
    for (const record of records) {
      if (record.key !== deferralKey) continue
      const { interest = null, size = 1 } = deferredIn?.(record) ?? {}
      this.#tally(record.value, -1)
      this.#records.set(record.value, { interest, count: size, from: record.cursor.primary })
      this.#tally(record.value, 1)
    }
  }

  finish({ value }: RecordId): void {
    this.#tally(value, -1)
    this.#finished.add(value)
  }

  forget(records: ReadonlyArray<RecordId>): void {
    for (const { key, value } of records) {
      if (key !== this.#plugin.deferralKey) continue
      this.#tally(value, -1)
      this.#records.delete(value)
      this.#finished.delete(value)
    }
  }

  /** Adds a record to the totals or takes it out, if it exists and is not finished. */
  #tally(value: string, sign: 1 | -1): void {
    const record = this.#records.get(value)
    if (record === undefined || this.#finished.has(value)) return
    for (const monitor of [record.interest, undefined]) {
      this.#tallies.getOrInsertComputed(monitor, () => new Tally()).change(record, sign)
    }
  }

  /** Counts the waiting events of one monitor, or of all. */
  of(monitor?: string): Waiting {
    const { count = 0, from = Infinity } = this.#tallies.get(monitor) ?? {}
    return { count, from }
  }

  /** Limits a checkpoint's cursor, so that it stays before the primary of the oldest event that waits for a read. */
  limit(cursor: Cursor): Cursor {
    const { from } = this.of()
    return from === Infinity ? cursor : minCursor(cursor, startOf(from))
  }
}

export const readWaitingEvents = Effect.fnUntraced(function* (
  storage: Pick<Storage["Service"], "records">,
  network: string,
  plugin: Journaling | undefined,
) {
  const waiting = new WaitingEvents(plugin)
  const key = plugin?.deferralKey
  for (let after = key === undefined ? undefined : { key, value: "" }; after !== undefined;) {
    const page: ReadonlyArray<SourceRecord> = yield* storage.records(network, { after, limit: PAGE })
    waiting.add(page)
    after = page[PAGE - 1]?.key === key ? page.at(-1) : undefined
  }
  return waiting
})
