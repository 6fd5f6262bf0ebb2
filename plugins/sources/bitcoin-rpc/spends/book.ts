/*
 * The coins of the tracked addresses, as the network's records. A run builds the book from them, so a rollback of the
 * records is one of the book.
 */
import { type RecordId, type SourceRecord, startOf } from "../../../../core/plugin/index.ts"
import type { Format } from "../../../shared/stored.ts"
import { RECORDS } from "../stored.ts"
import type { Coin } from "./coin.ts"

/** The height of a record that no rollback deletes. */
const FOR_GOOD = -1

export interface Changes {
  readonly records: ReadonlyArray<SourceRecord>
  readonly forget: ReadonlyArray<RecordId>
}

export class CoinBook {
  readonly #coins = new Map<string, Coin>()
  readonly #spentAt = new Map<string, number>()
  readonly #scannedAt = new Map<string, number>()
  /** The first block since which every new coin of an address was added. */
  readonly #trackedFrom = new Map<string, number>()
  /**
   * The first block in which each former address was no longer watched. These addresses are still tracked, because a
   * fork can bring back earlier blocks.
   */
  readonly #unwatchedFrom = new Map<string, number>()
  #droppedUpTo = -1
  /**
   * The changes that are not stored yet, in the order in which they must be. One without a height deletes its record.
   */
  readonly #unstored = new Map<string, RecordId & { readonly height: number | undefined }>()

  /** @param next the first block that is still to be read */
  constructor(records: ReadonlyArray<SourceRecord>, next: number) {
    for (const { key, value, cursor } of records) {
      if (key === RECORDS.coin.key()) {
        const coin = RECORDS.coin.decode(value)
        this.#coins.set(coin.outpoint, coin)
        this.#trackedFrom.set(coin.address, next)
      } else if (key === RECORDS.scanned.key()) {
        this.#scannedAt.set(value, cursor.primary)
        this.#trackedFrom.set(value, next)
      } else if (key === RECORDS.spent.key()) this.#spentAt.set(value, cursor.primary)
      else if (key === RECORDS.dropped.key())
        this.#droppedUpTo = Math.max(this.#droppedUpTo, RECORDS.dropped.decode(value))
    }
  }

  get tracked(): ReadonlyArray<string> {
    return [...this.#trackedFrom.keys()]
  }

  get hasChanges(): boolean {
    return this.#unstored.size > 0
  }

  get(outpoint: string): Coin | undefined {
    return this.#coins.get(outpoint)
  }

  isSpent(outpoint: string): boolean {
    return this.#spentAt.has(outpoint)
  }

  tracks(address: string): boolean {
    return this.#trackedFrom.has(address)
  }

  isScanned(address: string): boolean {
    return this.#scannedAt.has(address)
  }

  /** Whether the book has every coin of the address that the block at this height can spend. */
  covers(address: string, height: number): boolean {
    return height > Math.max(this.#droppedUpTo, this.#scannedAt.get(address) ?? Infinity)
  }

  /** Sets the addresses that are watched from a block on. */
  watch(addresses: ReadonlySet<string>, next: number): void {
    for (const address of addresses) if (!this.tracks(address)) this.#trackedFrom.set(address, next)
    for (const address of this.#trackedFrom.keys()) {
      if (addresses.has(address)) this.#unwatchedFrom.delete(address)
      else if (!this.#unwatchedFrom.has(address)) this.#unwatchedFrom.set(address, next)
    }
  }

  add(coin: Coin, height = FOR_GOOD): void {
    if (this.#coins.has(coin.outpoint)) return
    this.#coins.set(coin.outpoint, coin)
    this.#change(RECORDS.coin, coin, height)
  }

  spend(coin: Coin, height: number): void {
    this.add(coin)
    this.#spentAt.set(coin.outpoint, height)
    this.#change(RECORDS.spent, coin.outpoint, height)
  }

  /**
   * Records that a scan found all coins of an address at a block. It has no effect if blocks lie between the scan and
   * those in which the address was tracked.
   */
  noteScan(address: string, height: number): void {
    if ((this.#trackedFrom.get(address) ?? Infinity) > height + 1) return
    this.#scannedAt.set(address, height)
    this.#change(RECORDS.scanned, address, height)
  }

  /** Drops the coins that were spent, and the addresses that were last watched, before a block. */
  prune(before: number): void {
    const left = [...this.#unwatchedFrom].filter(([, height]) => height < before)
    for (const [address] of left) {
      this.#unwatchedFrom.delete(address)
      this.#trackedFrom.delete(address)
      if (this.#scannedAt.delete(address)) this.#change(RECORDS.scanned, address)
    }
    const spent = [...this.#spentAt].filter(([, height]) => height < before)
    const upTo = spent.reduce((newest, [, height]) => Math.max(newest, height), this.#droppedUpTo)
    this.#setDropped(this.#trackedFrom.size === 0 ? -1 : upTo)
    for (const [outpoint] of spent) this.#drop(outpoint)
    if (left.length > 0)
      for (const { outpoint, address } of this.#coins.values()) if (!this.tracks(address)) this.#drop(outpoint)
  }

  /** Removes and returns the oldest changes, which the caller must store. */
  takeChanges(limit = Infinity): Changes {
    const records: Array<SourceRecord> = []
    const forget: Array<RecordId> = []
    for (const [id, { height, ...record }] of this.#unstored.entries().take(limit)) {
      this.#unstored.delete(id)
      if (height === undefined) forget.push(record)
      else records.push({ ...record, cursor: height === FOR_GOOD ? startOf(0) : { primary: height, secondary: 0 } })
    }
    return { records, forget }
  }

  #setDropped(upTo: number): void {
    if (upTo === this.#droppedUpTo) return
    if (upTo >= 0) this.#change(RECORDS.dropped, upTo, FOR_GOOD)
    this.#change(RECORDS.dropped, this.#droppedUpTo)
    this.#droppedUpTo = upTo
  }

  #drop(outpoint: string): void {
    const coin = this.#coins.get(outpoint)
    if (coin !== undefined) this.#change(RECORDS.coin, coin)
    this.#coins.delete(outpoint)
    if (this.#spentAt.delete(outpoint)) this.#change(RECORDS.spent, outpoint)
  }

  #change<Value>(format: Format<Value>, content: Value, height?: number): void {
    const key = format.key()
    const value = format.encode(content)
    this.#unstored.delete(`${key} ${value}`)
    this.#unstored.set(`${key} ${value}`, { key, value, height })
  }
}
