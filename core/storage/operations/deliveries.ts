import type { Cursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Provenance } from "../../model/former-revision.ts"
import { INCIDENT_PREFIX } from "../../model/incident.ts"
import { columnsOf, computed, cursorIn, type RowOf, rowOf } from "../columns.ts"
import type { DeadCause } from "../dead-letter.ts"
import { DeliveryEntity, MatchEntity } from "../entities/rows.ts"
import type { Owner } from "../network-row.ts"
import { type Database, type Queries, type Read, run, type Write } from "../queries.ts"
import { anyOf, indexedBy, MATCH_OF, sql, unindexed } from "../sql.ts"
import { putReceipts, type Receipt } from "./receipts.ts"

/** A delivery row as its worker sees it. */
export interface DeliveryRow extends Provenance {
  /** The row's key. It orders the deliveries of a sink across all networks. */
  readonly seq: number
  readonly network: string
  readonly sink: string
  readonly monitor: string
  readonly matchId: string
  readonly life: number
  readonly kind: "match" | "retracted"
  /** The match's cursor, or for an emission that of its newest member. Invalidating it invalidates the row. */
  readonly cursor: Cursor
  readonly state: "pending" | "offered"
  /** Rows of one sink with the same digest are delivered together. Set by an offer or by a gate's emission. */
  readonly digest: string | null
  readonly attempts: number
  /** Whether the checkpoint waits for this delivery. */
  readonly slot: boolean
  /** The match's stored payload; empty for a retraction, unless the match resolved or escalated an alert, or has an `incident` or a payment. */
  readonly payload: string
  /** The payload's event, if it is already parsed. */
  readonly event?: JsonObject
  /** The event's time in ms since 1970, if known. */
  readonly time?: number
}

/** The total number of failed attempts of an undelivered row. */
export interface Tried {
  readonly seq: number
  readonly attempts: number
}

/** Rows that are offered together. */
export interface Digest {
  readonly digest: string
  readonly seqs: ReadonlyArray<number>
}

/** How a delivery ended. `attempts` is the total. */
export interface DeliveryOutcome {
  readonly seq: number
  readonly state: "delivered" | "dead"
  readonly attempts: number
  readonly reason: string | null
  /** Why the delivery is dead, if it is. */
  readonly cause?: DeadCause
  /** Set if the dead letter is to be replayed automatically. */
  readonly autoReplay?: true
  /** The receipt to store with the outcome, if that is `delivered`. */
  readonly receipt?: Receipt
}

/** What the match of a delivery row has and the row lacks. */
export interface Original {
  readonly seq: number
  /** The id of the gate's emission that the match is a member of. */
  readonly emission: string | null
  /** The match's payload. It is empty unless the row is a retraction. */
  readonly payload: string
}

export interface SettleInput {
  readonly outcomes: ReadonlyArray<DeliveryOutcome>
  readonly offered: ReadonlyArray<number>
  readonly digests?: ReadonlyArray<Digest>
  /** Attempt counts for the next run to continue from. */
  readonly tried?: ReadonlyArray<Tried>
  /** Offered rows that were certainly not sent. They are pending again. */
  readonly unsent?: ReadonlyArray<number>
}

export interface DeliveryOperations {
  /**
   * Stores outcomes and marks rows as offered, singly or in digests, in one transaction. An outcome for a settled row
   * is ignored. An offered row can move to another digest.
   */
  readonly settle: (owner: Owner, input: SettleInput) => Write<void>
  /** A network's undelivered rows for a sink, in `seq` order after `afterSeq`. With `among`, just those rows, in any order. */
  readonly undelivered: (
    network: string,
    sink: string,
    page: {
      readonly kind?: "match" | "retracted"
      readonly afterSeq: number
      readonly limit: number
      readonly among?: ReadonlyArray<number>
    },
  ) => Read<ReadonlyArray<DeliveryRow>>
  /** Reads the matches of delivery rows, in any order. */
  readonly originals: (seqs: ReadonlyArray<number>) => Read<ReadonlyArray<Original>>
  /** The cursors of the undelivered rows that the checkpoint waits for, in order, with their row counts. */
  readonly openSlots: (network: string) => Read<ReadonlyArray<{ readonly cursor: Cursor; readonly rows: number }>>
  /** The sinks for which a network has undelivered rows. */
  readonly sinksWithBacklog: (network: string) => Read<ReadonlyArray<string>>
  /** When the network's oldest undelivered row for a sink was written, in ms. Null if there is none. */
  readonly oldestUndelivered: (network: string, sink: string) => Read<number | null>
  /** Counts up to `limit` undelivered rows after `afterSeq`, and returns the last `seq`. Reads only an index. */
  readonly countUndelivered: (
    network: string,
    sink: string,
    page: { readonly afterSeq: number; readonly limit: number },
  ) => Read<{ readonly rows: number; readonly lastSeq: number }>
}

/** The payload of the delivery `d` of the match `m`. A retraction needs it only if the match resolved an alert, or has an `incident` or a payment. */
export const SENT_PAYLOAD = `CASE WHEN d.kind = 'match' OR m.payload LIKE '%"status":"resolved"%'
  OR m.payload LIKE '%"escalation":"%' OR m.payload LIKE '%"incident":"${INCIDENT_PREFIX}%'
  OR m.payload LIKE '%"payment_id":"%' THEN m.payload ELSE '' END`

const d = columnsOf(DeliveryEntity, "d")
const m = columnsOf(MatchEntity, "m")

/** An undelivered row `d`, with its match `m`. */
export const DELIVERY_FIELDS = {
  seq: d.seq,
  monitor: m.monitor,
  matchId: m.id,
  life: m.life,
  pk: m.pk,
  revision: m.revision,
  kind: d.kind.narrow<DeliveryRow["kind"]>(),
  cursor: cursorIn(d),
  state: d.state.narrow<DeliveryRow["state"]>(),
  attempts: d.attempts,
  slot: d.slot,
  digest: d.digest,
  time: m.eventTime,
  payload: computed<string>(SENT_PAYLOAD),
}

const DELIVERY = rowOf(DELIVERY_FIELDS)

/**
 * Converts the rows of a backlog. Every one passes here, so the fields are listed: copying the rest of an object is
 * slow.
 */
export const toDeliveryRow =
  (network: string, sink: string) =>
  (row: RowOf<typeof DELIVERY>): DeliveryRow => ({
    seq: row.seq,
    network,
    sink,
    monitor: row.monitor,
    matchId: row.matchId,
    life: row.life,
    pk: row.pk,
    revision: row.revision,
    kind: row.kind,
    cursor: row.cursor,
    state: row.state,
    attempts: row.attempts,
    slot: row.slot === 1,
    digest: row.digest,
    payload: row.payload,
    ...(row.time === null ? {} : { time: row.time }),
  })

const ORIGINAL = rowOf({
  seq: d.seq,
  emission: m.emission,
  payload: computed<string>("CASE d.kind WHEN 'retracted' THEN m.payload ELSE '' END"),
})

const OPEN_SLOT = rowOf({ cursor: cursorIn(d), rows: computed<number>("count(*)") })

const COUNT = rowOf({ rows: computed<number>("count(*)"), lastSeq: computed<number>("coalesce(max(n.seq), 0)") })

/** The undelivered rows `d`, with their matches `m`. More conditions may follow. */
export const UNDELIVERED = sql`deliveries d ${indexedBy("deliveries_owed")} ${MATCH_OF}
  WHERE d.settled_at IS NULL AND (d.kind = 'retracted' OR m.ended = 0)`

export const deliverySql = {
  undelivered: sql`SELECT ${DELIVERY} FROM ${UNDELIVERED}
    AND d.network = $1 AND d.sink = $2 AND d.seq > $3 ORDER BY d.seq LIMIT $4`,
  undeliveredOfKind: sql`SELECT ${DELIVERY} FROM ${UNDELIVERED}
    AND d.network = $1 AND d.sink = $2 AND d.seq > $3 AND d.kind = $5 ORDER BY d.seq LIMIT $4`,
  undeliveredAmong: sql`SELECT ${DELIVERY} FROM deliveries d ${MATCH_OF}
    WHERE d.seq ${anyOf("$1")} AND d.state IN ('pending', 'offered') AND (d.kind = 'retracted' OR m.ended = 0)`,
  originals: sql`SELECT ${ORIGINAL} FROM deliveries d ${MATCH_OF} WHERE d.seq ${anyOf("$1")}`,
  takeBackOffers: sql`UPDATE deliveries SET state = 'pending'
    WHERE seq ${anyOf("$2")} AND ${unindexed("network")} = $1 AND state = 'offered'`,
  openSlots: sql`SELECT ${OPEN_SLOT} FROM ${UNDELIVERED} AND d.network = $1 AND d.slot = 1
    GROUP BY d.primary_pos, d.secondary_pos ORDER BY d.primary_pos, d.secondary_pos`,
  nextUndeliveredSink: sql`SELECT ${d.sink} FROM ${UNDELIVERED} AND d.network = $1 AND d.sink > $2 ORDER BY d.sink LIMIT 1`,
  oldestUndelivered: sql`SELECT ${d.createdAt} FROM ${UNDELIVERED} AND d.network = $1 AND d.sink = $2 ORDER BY d.seq LIMIT 1`,
  countUndelivered: sql`SELECT ${COUNT} FROM (SELECT seq FROM deliveries ${indexedBy("deliveries_owed")}
    WHERE network = $1 AND sink = $2 AND settled_at IS NULL AND seq > $3 ORDER BY seq LIMIT $4) n`,
}

/** Reads those of a sink's rows that are undelivered, in any order. */
export function* readUndelivered(
  network: string,
  sink: string,
  seqs: ReadonlyArray<number>,
): Queries<ReadonlyArray<DeliveryRow>> {
  return (yield* DELIVERY.all(deliverySql.undeliveredAmong, seqs)).map(toDeliveryRow(network, sink))
}

/** The part of `settle` that both databases share. Null if there is none, as for most sinks. */
export const restOfSettle = (network: string, { outcomes, unsent = [] }: SettleInput): Queries<void> | null =>
  unsent.length === 0 && outcomes.every(({ receipt }) => receipt === undefined)
    ? null
    : storeRest(network, outcomes, unsent)

function* storeRest(
  network: string,
  outcomes: ReadonlyArray<DeliveryOutcome>,
  unsent: ReadonlyArray<number>,
): Queries<void> {
  yield* putReceipts(network, outcomes)
  yield* run(deliverySql.takeBackOffers, network, unsent)
}

export const deliveryOperations = ({ read }: Database): Omit<DeliveryOperations, "settle"> => ({
  undelivered: (network, sink, { kind, afterSeq, limit, among }) =>
    read("owed", function* () {
      if (among !== undefined) return yield* readUndelivered(network, sink, among)
      const found =
        kind === undefined
          ? yield* DELIVERY.all(deliverySql.undelivered, network, sink, afterSeq, limit)
          : yield* DELIVERY.all(deliverySql.undeliveredOfKind, network, sink, afterSeq, limit, kind)
      return found.map(toDeliveryRow(network, sink))
    }),

  originals: (seqs) => read("originals", () => ORIGINAL.all(deliverySql.originals, seqs)),

  openSlots: (network) => read("openSlots", () => OPEN_SLOT.all(deliverySql.openSlots, network)),

  sinksWithBacklog: (network) =>
    read("owedSinks", function* () {
      const sinks: Array<string> = []
      // One lookup per sink: the index is ordered by sink.
      while (true) {
        const [next] = yield* d.sink.all(deliverySql.nextUndeliveredSink, network, sinks.at(-1) ?? "")
        if (next === undefined) return sinks
        sinks.push(next)
      }
    }),

  oldestUndelivered: (network, sink) =>
    read("oldestOwed", function* () {
      const [createdAt] = yield* d.createdAt.all(deliverySql.oldestUndelivered, network, sink)
      return createdAt ?? null
    }),

  countUndelivered: (network, sink, { afterSeq, limit }) =>
    read("countOwed", function* () {
      const [count] = yield* COUNT.all(deliverySql.countUndelivered, network, sink, afterSeq, limit)
      return count!
    }),
})
