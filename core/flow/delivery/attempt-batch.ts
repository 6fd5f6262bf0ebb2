/*
 * Builds the `Delivery` objects that a sink sees in an attempt, and tracks their receipts. A receipt is a value that a sink
 * keeps, such as the id of a chat message, so that it can correct that message later.
 *
 * An attempt goes through `prepare` (read the stored receipts), `begin`, and on success `accept`. `drop` then removes the
 * envelopes that are done.
 *
 * Invariants:
 * - What a sink keeps counts only for the envelopes that it accepts. `begin` forgets what a failed attempt kept.
 * - The resolution of an alert sees the receipts that earlier rows of that alert got in the same attempt.
 * - `prepare` reads the receipts again if another delivery has changed one.
 */
import { type Context, Effect, Result, Semaphore } from "effect"
import type { Json } from "../../model/fields.ts"
import type { OwnedNetwork } from "../ownership/owned-network.ts"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import { awaitable } from "../../plugin/guard/awaitable.ts"
import {
  type Delivery,
  type DeliveryItem,
  MAX_RECEIPT_BYTES,
  type Receipts,
  type Waiting,
} from "../../plugin/contract/sink.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import type { StorageError } from "../../storage/error.ts"
import type { Receipt } from "../../storage/storage.ts"
import { type Generations, generationsOf } from "../../storage/generation.ts"
import {
  alertOf,
  type Envelope,
  incidentOf,
  isResolving,
  livesOf,
  mayReopen,
  readReopened,
  reportsPayment,
  retractedPaymentOf,
  type Row,
} from "./envelope.ts"
import { lacksOriginals, readOriginals, renderItems } from "./items.ts"
import {
  correctedBy,
  escalationKeyOf,
  keyOf,
  type Lives,
  newestOf,
  pagerReceiptAfter,
  receiptAfter,
  relatedKeyOf,
  type AcceptedRow,
  updatedKeyOf,
  withReceipt,
} from "./receipts.ts"
import type { SinkReceipts } from "./sink-receipts.ts"

/** What the batches of one sender share. */
export interface SenderContext {
  readonly owned: OwnedNetwork["Service"]
  readonly receipts: SinkReceipts
  /** The services of the Effects that an `async` sink awaits. */
  readonly services: Context.Context<never>
}

const SOURCE = Symbol("source")

const getter = (read: (batch: AttemptBatch, envelope: Envelope) => unknown): PropertyDescriptor => ({
  get(this: { readonly [SOURCE]: readonly [AttemptBatch, Envelope] }) {
    return read(...this[SOURCE])
  },
})

/**
 * The properties of a `Delivery` that are computed on demand. They are not enumerable, because plugins that do not know
 * them copy, log and compare their delivery.
 */
const GETTERS = Object.entries({
  network: getter((_, { rows }) => rows[0]!.network),
  lives: getter((batch, envelope) => livesOf(envelope, batch.generations)),
  generation: getter((batch) => batch.generations.generation),
  receipt: getter((batch, { rows }) => batch.receiptOf(rows)),
  keep: getter(
    (batch, { rows }) =>
      (receipt: Json) =>
        batch.keep(rows, receipt),
  ),
  optionalFields: getter((batch, envelope) => batch.optionalNamesOf(envelope)),
  items: getter((batch, envelope) => batch.itemsOf(envelope)),
})

const deliveryOf = (batch: AttemptBatch, envelope: Envelope, attempt: number, nonce: string | null): Delivery => {
  const { id, body, reopens } = envelope
  const delivery = Object.defineProperty({ attempt, id, body, nonce }, SOURCE, { value: [batch, envelope] })
  for (const [name, descriptor] of GETTERS) Object.defineProperty(delivery, name, descriptor)
  const payments = batch.paymentsOf(envelope)
  if (payments !== undefined) Object.defineProperty(delivery, "payments", { value: payments })
  return reopens === undefined ? delivery : Object.defineProperty(delivery, "reopens", { value: reopens })
}

/** Whether stored receipts matter to a row: it is a retraction, a match that has returned after one, a resolution, an update or part of an incident. */
const concernsReceipt = (row: Row): boolean =>
  row.kind === "retracted" ||
  row.life > 1 ||
  isResolving(row) ||
  (relatedKeyOf(row) ?? updatedKeyOf(row) ?? incidentOf(row)) !== undefined

const keysOf = (row: Row): ReadonlyArray<string> =>
  [keyOf(row), relatedKeyOf(row), updatedKeyOf(row), incidentOf(row), escalationKeyOf(row)].filter(
    (key) => key !== undefined,
  )

const valueOf = (receipt: Receipt | undefined): Json | undefined =>
  receipt?.value == null ? undefined : (JSON.parse(receipt.value) as Json)

/** A receipt as JSON. Null, with a warning, if it cannot be stored. */
export const receiptText = (receipt: Json): Effect.Effect<string | null> =>
  Effect.suspend(() => {
    const json = Result.getOrUndefined(Result.try(() => JSON.stringify(receipt)))
    if (json !== undefined && Buffer.byteLength(json) <= MAX_RECEIPT_BYTES) return Effect.succeed(json)
    const why = json === undefined ? "is not JSON" : `has more than ${MAX_RECEIPT_BYTES} bytes`
    return Effect.as(Effect.logWarning(`a receipt ${why} and is not stored; fix the sink's plugin`), null)
  })

/** What is known of the current attempt. */
interface Attempt {
  /** The receipt that the sink has kept for each row in this attempt, as JSON. */
  readonly kept: Map<Row, string>
  /** The rows of each alert, in order, among the first `indexed` envelopes. */
  readonly ofAlert: Map<string, Array<Pick<AcceptedRow, "row" | "reopens">>>
  indexed: number
}

/**
 * The deliveries that an attempt offers to a sink, in order. Those that it does not take stay for the next attempt, so
 * each is read and rendered once.
 */
export class AttemptBatch {
  readonly #context: SenderContext
  readonly #envelopes: Array<Envelope>
  #waiting: Array<Waiting> | null = null
  /** How many envelopes `prepare` has seen. */
  #prepared = 0
  /** The receipts that were read, by key. They are valid as long as the sink's receipts have `#version`. */
  #known: Map<string, Lives> | null = null
  #version: number
  /** The ids of all networks. They are read for each attempt that retracts a payment. */
  #networks: ReadonlyArray<string> | undefined
  #attempt: Attempt | null = null
  #reading: Semaphore.Semaphore | null = null

  constructor(context: SenderContext, envelopes: Array<Envelope>) {
    this.#context = context
    this.#envelopes = envelopes
    this.#version = context.receipts.version
  }

  get envelopes(): ReadonlyArray<Envelope> {
    return this.#envelopes
  }

  get generations(): Generations {
    return generationsOf(this.#context.owned.storage)
  }

  /** What a receiver needs to count an envelope's payments once, or undefined if it concerns none. */
  paymentsOf(envelope: Envelope): Delivery["payments"] {
    const { databaseId: database } = this.#context.owned.storage
    if (reportsPayment(envelope)) return { database }
    const payment = retractedPaymentOf(envelope)
    return payment === undefined ? undefined : this.#networks && { database, payment, networks: this.#networks }
  }

  add(envelope: Envelope): void {
    this.#envelopes.push(envelope)
  }

  /** Removes the first envelopes. */
  drop(count: number): void {
    this.#envelopes.splice(0, count)
    this.#waiting?.splice(0, count)
    this.#prepared = Math.max(0, this.#prepared - count)
  }

  /** Whether the next attempt needs no read. */
  isPrepared(): boolean {
    const mayHaveReceipts = this.#context.receipts.isUsed !== false
    for (const { rows } of this.#envelopes) {
      if (mayReopen(rows[0]!) || (mayHaveReceipts && rows.some(concernsReceipt))) return false
    }
    return !this.#envelopes.some(retractedPaymentOf)
  }

  /** Reads the receipts, the reopened alerts and the networks that the next attempt needs. */
  prepare(): Effect.Effect<void, StorageError> {
    const { owned, receipts } = this.#context
    if (this.#version !== receipts.version) {
      // Another delivery, such as a replay, has changed a receipt.
      this.#version = receipts.version
      this.#known = null
      this.#prepared = 0
    }
    const fresh = this.#envelopes.slice(this.#prepared)
    const keys =
      receipts.isUsed === false ? [] : fresh.flatMap(({ rows }) => rows.filter(concernsReceipt).flatMap(keysOf))
    const reopening = fresh.filter(({ rows }) => mayReopen(rows[0]!))
    return receipts.read([...new Set(keys)], (this.#known ??= new Map())).pipe(
      Effect.andThen(readReopened(owned, receipts.sink, reopening)),
      Effect.andThen(this.#envelopes.some(retractedPaymentOf) ? owned.storage.networkIds() : Effect.undefined),
      Effect.map((networks) => {
        this.#networks = networks
        this.#prepared = this.#envelopes.length
      }),
    )
  }

  /** Begins an attempt, and returns the first delivery. */
  begin(attempt: number, nonce: string | null): Delivery {
    this.#attempt = null
    return deliveryOf(this, this.#envelopes[0]!, attempt, nonce)
  }

  /** The first `size` deliveries of the attempt that began with `first`. */
  backlog(first: Delivery, size: number): ReadonlyArray<Waiting> {
    const waiting = (this.#waiting ??= [])
    waiting[0] = { event: this.#envelopes[0]!.event, delivery: first }
    while (waiting.length < size) {
      const envelope = this.#envelopes[waiting.length]!
      const earlier = envelope.rows.reduce((most, { attempts = 0 }) => Math.max(most, attempts), 0)
      waiting.push({ event: envelope.event, delivery: deliveryOf(this, envelope, earlier + 1, null) })
    }
    return waiting.slice(0, size)
  }

  /** Applies what the sink has kept for the first envelopes, which it has accepted. Returns the receipts by `seq`. */
  accept(count: number, { sink, receivers }: SinkRuntime, now: number): ReadonlyMap<number, Receipt> | null {
    const { receipts } = this.#context
    if (this.#attempt === null && receipts.isUsed !== true && sink.closeIncident === undefined) return null
    const isCurrent = this.#version === receipts.version
    const known = (this.#known ??= new Map<string, Lives>())
    const changed = new Map<number, Receipt>()
    const lastsUntil = sink.refreshMatchesMs === undefined ? undefined : Math.floor(now + sink.refreshMatchesMs)
    for (const { rows, reopens } of this.#envelopes.slice(0, count)) {
      for (const row of rows) {
        const told = { ...this.#told(row, reopens !== undefined), receivers, lastsUntil }
        const receipt =
          sink.closeIncident === undefined
            ? receiptAfter(told, known.get(keyOf(row)) ?? [])
            : pagerReceiptAfter(told, known, reopens, now)
        if (receipt === null || (receipt.value === null && receipts.isUsed !== true)) continue
        known.set(receipt.key, withReceipt(known.get(receipt.key) ?? [], receipt))
        receipts.add(receipt)
        changed.set(row.seq, receipt)
      }
    }
    if (isCurrent) this.#version = receipts.version
    return changed
  }

  #told(row: Row, reopens: boolean): AcceptedRow {
    return { sink: this.#context.receipts.sink, row, kept: this.#attempt?.kept.get(row), reopens }
  }

  #current(): Attempt {
    return (this.#attempt ??= { kept: new Map(), ofAlert: new Map(), indexed: 0 })
  }

  /** The rows of an alert that come before one of its resolving matches, or before the retraction of that. */
  #before(row: Row, key: string): ReadonlyArray<Pick<AcceptedRow, "row" | "reopens">> {
    const attempt = this.#current()
    const placeOf = () => attempt.ofAlert.get(key)?.findIndex((each) => each.row === row) ?? -1
    while (placeOf() === -1 && attempt.indexed < this.#envelopes.length) {
      const { rows, reopens } = this.#envelopes[attempt.indexed++]!
      for (const each of rows) {
        const of = keyOf(each)
        attempt.ofAlert.getOrInsert(of, []).push({ row: each, reopens: reopens !== undefined })
      }
    }
    return attempt.ofAlert.get(key)?.slice(0, Math.max(0, placeOf())) ?? []
  }

  /** The receipt of a single row, with what the sink has kept for earlier rows of this attempt. */
  receiptOf(rows: ReadonlyArray<Row>): Json | undefined {
    const row = rows[0]!
    if (rows.length > 1 || !concernsReceipt(row)) return undefined
    const { owned, receipts } = this.#context
    const incident = owned.sinkHandle(receipts.sink).runtime?.sink.closeIncident && incidentOf(row)
    if (incident !== undefined) return valueOf(newestOf(this.#known?.get(incident) ?? []))
    const key = keyOf(row)
    let lives = this.#known?.get(key) ?? []
    for (const earlier of alertOf(row) === undefined ? [] : this.#before(row, key)) {
      lives = withReceipt(lives, receiptAfter(this.#told(earlier.row, earlier.reopens), lives))
    }
    const related = this.#known?.get(relatedKeyOf(row) ?? "") ?? []
    return valueOf(correctedBy(row, lives) ?? newestOf(related))
  }

  keep(rows: ReadonlyArray<Row>, receipt: Json): Effect.Effect<void> {
    const keeping = receiptText(receipt).pipe(
      Effect.annotateLogs({ sink: this.#context.receipts.sink, match: rows[0]!.matchId }),
      Effect.map((json) => {
        if (json !== null) for (const row of rows) this.#current().kept.set(row, json)
      }),
    )
    return awaitable(keeping, this.#context.services)
  }

  optionalNamesOf({ rows }: Envelope): ReadonlyArray<string> | undefined {
    const monitors = new Set(rows.map(({ monitor }) => monitor))
    const names = Array.from(monitors, (monitor) => this.#context.owned.messages.optionalNamesOf?.(monitor))
    return names.every((own) => own !== undefined) ? names.flat() : undefined
  }

  itemsOf(envelope: Envelope): Effect.Effect<ReadonlyArray<DeliveryItem>, DeliveryError> {
    const rendering = Effect.suspend(() => {
      if (envelope.items !== undefined) return Effect.succeed(envelope.items)
      const render = Effect.suspend(() => renderItems(this.#context.owned, envelope, (rows) => this.#receiptsOf(rows)))
      const read = lacksOriginals(envelope) ? this.#readOriginals(envelope) : Effect.void
      return Effect.map(Effect.andThen(read, render), (items) => (envelope.items = items))
    })
    return awaitable(rendering, this.#context.services)
  }

  /**
   * Reads the stored matches of an envelope. Reads take turns, so that a sink that asks for all items at once shares
   * them.
   */
  #readOriginals(envelope: Envelope): Effect.Effect<void, DeliveryError> {
    const read = Effect.suspend(() => {
      if (!lacksOriginals(envelope)) return Effect.void
      const place = this.#envelopes.indexOf(envelope)
      return readOriginals(this.#context.owned, place === -1 ? [envelope] : this.#envelopes, Math.max(0, place))
    })
    return (this.#reading ??= Semaphore.makeUnsafe(1)).withPermits(1)(read)
  }

  #receiptsOf(rows: ReadonlyArray<Row>): Receipts & Pick<DeliveryItem, "receiptOfAlert"> {
    const receipt = () => this.receiptOf(rows)
    const updated = updatedKeyOf(rows[0]!)
    return {
      ...(updated !== undefined && { receiptOfAlert: () => valueOf(newestOf(this.#known?.get(updated) ?? [])) }),
      get receipt() {
        return receipt()
      },
      keep: (value) => this.keep(rows, value),
    }
  }
}
