import type { Cursor, Fields, SourceEvent } from "../../../../core/plugin/index.ts"
import { encodedOf, FIRST_LOG, type Log, transactionOf } from "../wire/logs.ts"
import type { PaymentOfLog } from "../wire/payments.ts"
import type { LogShape } from "./log-bucket.ts"
import type { LogRouting } from "./log-routing.ts"

/** The block of an event; one object serves all events of a block. */
type BlockFields = { readonly number: number; readonly hash: string; readonly timestamp: number | null }

/** The event time of a block in ms since 1970; null if it has no timestamp. */
export const timeOf = ({ timestamp }: BlockFields): number | null => (timestamp === null ? null : timestamp * 1000)

/** The undeclared field with a log's topics and data, by which it is found in its receipt. */
export const ENCODED = "encoded"

/**
 * An event and its lazily computed fields in one object. Usually a predicate reads just one argument, and one object
 * less per event noticeably reduces garbage collection.
 */
class LogEvent implements SourceEvent {
  readonly index = 0
  readonly interests: ReadonlyArray<string>
  readonly block: BlockFields
  readonly #log: Log
  readonly #shape: LogShape
  readonly #paymentOf: PaymentOfLog
  #args: Fields | undefined = undefined

  constructor(
    log: Log,
    shape: LogShape,
    interests: ReadonlyArray<string>,
    block: BlockFields,
    paymentOf: PaymentOfLog,
  ) {
    this.interests = interests
    this.block = block
    this.#log = log
    this.#shape = shape
    this.#paymentOf = paymentOf
  }

  get cursor(): Cursor {
    return { primary: this.#log.block, secondary: FIRST_LOG + this.#log.index }
  }

  get time(): number | null {
    return timeOf(this.block)
  }

  fields(): Fields {
    this.#args ??= this.#shape.decode(this.#log.topics, this.#log.data)
    return this as unknown as Fields
  }

  get kind() {
    return "event"
  }

  get name() {
    return this.#shape.name
  }

  get signature() {
    return this.#shape.signature
  }

  get address() {
    return this.#log.address
  }

  get args() {
    return this.#args
  }

  get log() {
    return { index: this.#log.index }
  }

  get [ENCODED]() {
    return encodedOf(this.#log)
  }

  get payment() {
    return this.#paymentOf(this.#log)
  }

  get transaction() {
    return transactionOf(this.#log)
  }
}

/**
 * The events that `routing` wants of these ordered logs, starting after the cursor `after`.
 *
 * @param timestampOf the timestamp of a block whose logs have none
 */
export const toEvents = (
  logs: ReadonlyArray<Log>,
  routing: LogRouting,
  timestampOf: (block: number) => number | null,
  after: Cursor,
  paymentOf: PaymentOfLog,
): ReadonlyArray<SourceEvent> => {
  const events: Array<SourceEvent> = []
  let block: BlockFields | undefined
  let rawTopic: string | undefined
  let topic0: string | undefined
  for (const log of logs) {
    if (log.block < after.primary || (log.block === after.primary && FIRST_LOG + log.index <= after.secondary)) continue
    const first = log.topics[0]
    // Consecutive logs often share their first topic, so it is lower-cased only when it changes.
    if (first !== rawTopic) {
      rawTopic = first
      topic0 = first?.toLowerCase()
    }
    for (const { shape, interests } of routing.routes(topic0, log)) {
      if (block === undefined || block.number !== log.block)
        block = { number: log.block, hash: log.blockHash, timestamp: log.timestamp ?? timestampOf(log.block) }
      events.push(new LogEvent(log, shape, interests, block, paymentOf))
    }
  }
  return events
}
