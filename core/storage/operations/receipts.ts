import { Struct } from "effect"
import { alertIdIn, INCIDENT_PREFIX } from "../../model/incident.ts"
import { columnsOf, rowOf, type RowOf } from "../columns.ts"
import { ReceiptEntity } from "../entities/alerts.ts"
import { keysOfAlert, type ParseAddress, readSeries, statesWithAlerts } from "./alerts.ts"
import { HELD } from "./held-matches.ts"
import { type IncidentChange, putIncidents } from "./incidents.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { among, FENCE, indexedBy, ROW_ID, sql } from "../sql.ts"
import { sweptAt } from "./sweep.ts"

/** What a sink has kept for one life of a match, or for the alert that this life fired. */
export interface Receipt {
  readonly sink: string
  /** The id of the match. An alert has the id of its firing match. */
  readonly key: string
  readonly life: number
  /**
   * What the sink was last told; `plain` without an alert. `unresolved`: the resolution was retracted, but the alert has
   * ended again.
   */
  readonly status: "plain" | "firing" | "resolved" | "unresolved" | "retracted"
  /** The `key` of the alert. */
  readonly alertKey: string | null
  /** What the sink kept, as JSON. Null if it kept nothing for this life, which hides the receipts of earlier ones. */
  readonly value: string | null
  /** Until when a plain match is refreshed, in ms. It is stored, but not read back. */
  readonly lastsUntil?: number | undefined
  /**
   * The receivers that were told, if they keep incidents. They are stored with the open incidents, not with the
   * receipt.
   */
  readonly receivers?: ReadonlyArray<string> | undefined
  /**
   * What the same delivery did to the incident of the alert's escalation. It is stored with the open incidents, not
   * with the receipt.
   */
  readonly escalation?: Pick<Receipt, "key" | "status">
}

export interface ReceiptOperations {
  readonly hasReceipts: (network: string, sink: string) => Read<boolean>
  /** The receipts of all lives of these keys. */
  readonly receipts: (network: string, sink: string, keys: ReadonlyArray<string>) => Read<ReadonlyArray<Receipt>>
  /** A page of the receipts that are `firing` and have a value, ordered by key. */
  readonly firingReceipts: (
    network: string,
    sink: string,
    page: { readonly after: string; readonly limit: number },
  ) => Read<ReadonlyArray<Receipt & { readonly monitor: string }>>
  /**
   * Deletes the receipt of a gate's `incident`, which is no longer open at these receivers. It needs no owner.
   *
   * @internal
   */
  readonly forgetIncident: (network: string, sink: string, key: string, receivers: ReadonlyArray<string>) => Read<void>
  /** A page of the receipts that last beyond `now`, ordered by key. */
  readonly lastingReceipts: (
    network: string,
    sink: string,
    page: { readonly after: string; readonly limit: number; readonly now: number },
  ) => Read<ReadonlyArray<Receipt>>
}

const COLUMNS = "receipt_key, life, status, alert_key, value"

const stored = columnsOf(ReceiptEntity)
const FIELDS = {
  ...Struct.pick(stored, ["sink", "life", "alertKey", "value"]),
  key: stored.receiptKey,
  status: stored.status.narrow<Receipt["status"]>(),
}
const RECEIPT = rowOf(FIELDS)
const FIRING = rowOf({ ...FIELDS, monitor: stored.monitor })

/**
 * A receipt as pruning scans it. It is over if the last match that changed it has no undelivered row or dead letter.
 * The note of a held match is over when its silenced delivery is pruned.
 */
export const SWEPT_RECEIPT = rowOf({
  ...sweptAt(
    [stored.primaryPos, stored.matchPk, stored.seq],
    sql`(SELECT 1 FROM deliveries d ${indexedBy("deliveries_journal")}
    WHERE d.network = $1 AND d.primary_pos = r.primary_pos AND d.match_pk = r.match_pk AND d.sink = r.sink
    AND (d.state IN ('unconfirmed', 'pending', 'offered', 'dead') OR (d.state = 'silenced' AND r.status = '${HELD}')) ORDER BY d.seq LIMIT 1) IS NULL`,
  ),
  ...Struct.omit(FIELDS, ["life", "value"]),
  ...Struct.pick(stored, ["monitor", "lastsUntil"]),
})

export type SweptReceipt = RowOf<typeof SWEPT_RECEIPT>

const PUT = `INSERT INTO receipts (network, sink, monitor, primary_pos, match_pk, seq, ${COLUMNS}, lasts_until)
  SELECT d.network, d.sink, (SELECT m.monitor FROM matches m WHERE m.pk = d.match_pk), d.primary_pos, d.match_pk, d.seq`

const REPLACE = `ON CONFLICT (network, sink, receipt_key, life) DO UPDATE SET primary_pos = excluded.primary_pos,
  match_pk = excluded.match_pk, seq = excluded.seq, status = excluded.status, value = excluded.value,
  lasts_until = excluded.lasts_until`

/**
 * The statements for receipts. Each `ORDER BY` follows an index, so that PostgreSQL picks that index even when it plans
 * for an empty table.
 */
export const receiptSql = {
  anyReceipt: sql`SELECT 1 FROM receipts WHERE network = $1 AND sink = $2 ORDER BY receipt_key LIMIT 1`,
  receipts: {
    sqlite: `SELECT ${RECEIPT.sqlite} FROM receipts WHERE network = $1 AND sink = $2 AND receipt_key = $3`,
    postgres: `SELECT r.* FROM unnest($3::text[]) u(key) CROSS JOIN LATERAL (SELECT ${RECEIPT.postgres} FROM receipts
      WHERE network = $1 AND sink = $2 AND receipt_key = u.key ORDER BY life OFFSET 0) r`,
  },
  firingReceipts: sql`SELECT ${FIRING} FROM receipts ${indexedBy("receipts_firing")}
    WHERE network = $1 AND sink = $2 AND receipt_key > $3 AND status = 'firing' AND value IS NOT NULL
    ORDER BY receipt_key LIMIT $4`,
  lastingReceipts: sql`SELECT ${RECEIPT} FROM receipts ${indexedBy("receipts_lasting")}
    WHERE network = $1 AND sink = $2 AND receipt_key > $3 AND lasts_until > $5 ORDER BY receipt_key LIMIT $4`,

  // A row that was discarded during its attempt gets no receipt: its sink may be deleted.
  putReceipts: {
    sqlite: `${PUT}, $3, $4, $5, $6, $7, $8 FROM deliveries d
      WHERE d.seq = $2 AND +d.network = $1 AND d.state = 'delivered' ${REPLACE}`,
    postgres: `${PUT}, u.key, u.life, u.status, u.alert_key, u.value, u.lasts_until
      FROM unnest($2::bigint[], $3::text[], $4::bigint[], $5::text[], $6::text[], $7::text[], $8::bigint[])
        u(seq, key, life, status, alert_key, value, lasts_until)
      CROSS JOIN LATERAL (SELECT * FROM deliveries WHERE seq = u.seq OFFSET 0) d
      WHERE d.network = $1 AND d.state = 'delivered' ${REPLACE}`,
  },
  endEarlierLives: {
    sqlite: `UPDATE receipts SET status = 'retracted' WHERE network = $1 AND sink = $2 AND receipt_key = $3 AND life < $4`,
    postgres: `UPDATE receipts SET status = 'retracted' WHERE ctid = ANY(ARRAY(
      SELECT r.ctid FROM unnest($2::text[], $3::text[], $4::bigint[]) u(sink, key, life) CROSS JOIN LATERAL (
        SELECT ctid FROM receipts WHERE network = $1 AND sink = u.sink AND receipt_key = u.key AND life < u.life
        ORDER BY life OFFSET 0) r))`,
  },

  deleteReceipt: sql`DELETE FROM receipts WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM receipts
    WHERE network = $1 AND sink = $2 AND receipt_key = $3 ORDER BY life`)}`,
  sweepReceipts: sql`SELECT ${SWEPT_RECEIPT} FROM receipts r ${indexedBy("receipts_journal")}
    WHERE r.network = $1 AND r.primary_pos < $2 AND (r.primary_pos, r.match_pk, r.seq) > ($3, $4, $5)
    ORDER BY r.primary_pos, r.match_pk, r.seq LIMIT $6`,
  nextUndeliveredKind: sql`SELECT kind FROM deliveries ${indexedBy("deliveries_owed")}
    WHERE network = $1 AND sink = $2 AND settled_at IS NULL ORDER BY seq LIMIT 1`,
  deadKinds: sql`SELECT monitor, kind FROM dead_letter_counts WHERE network = $1 AND sink = $2 AND letters > 0`,
  deleteReceipts: {
    sqlite: `DELETE FROM receipts WHERE network = $1 AND primary_pos = $2 AND match_pk = $3 AND seq = $4`,
    postgres: sql`DELETE FROM receipts WHERE ${ROW_ID} ${among(sql`SELECT r.ctid
      FROM unnest($2::bigint[], $3::bigint[]) u(p, pk) CROSS JOIN LATERAL (SELECT ctid, seq FROM receipts
        WHERE network = $1 AND primary_pos = u.p AND match_pk = u.pk ORDER BY seq ${FENCE}) r
      WHERE r.seq = ANY($4::bigint[])`)}`.postgres,
  },
}

const incidentChanges = (seq: number, receipt: Receipt): Array<IncidentChange> => {
  const { sink, value, receivers = [], escalation } = receipt
  const isWaiting = receipt.key.startsWith(INCIDENT_PREFIX)
  if (value === null || (receipt.status === "plain" && !isWaiting)) return []
  return (escalation ? [receipt, escalation] : [receipt]).flatMap(({ key, status }) =>
    receivers.map((receiver) => ({ sink, receiver, alertId: key, seq, isOpen: isWaiting || status === "firing" })),
  )
}

/** Stores the receipts of outcomes, after the outcomes themselves and in their transaction. */
export function* putReceipts(
  network: string,
  outcomes: ReadonlyArray<{ readonly seq: number; readonly receipt?: Receipt }>,
): Queries<void> {
  // A statement may change a row only once.
  const newest = new Map<string, Receipt & { readonly seq: number }>()
  for (const { seq, receipt } of outcomes) {
    if (receipt !== undefined) newest.set(`${receipt.life} ${receipt.key} ${receipt.sink}`, { ...receipt, seq })
  }
  const rows = [...newest.values()]
  const columns = (["seq", "key", "life", "status", "alertKey", "value", "lastsUntil"] as const).map((name) =>
    rows.map((row) => row[name] ?? null),
  )
  yield* run(receiptSql.putReceipts, network, ...columns)
  // After a restore, an alert fires in a new life without a retraction of the old one.
  const again = rows.filter(({ life, alertKey }) => life > 1 && alertKey !== null)
  const lives = (["sink", "key", "life"] as const).map((name) => again.map((row) => row[name]))
  yield* run(receiptSql.endEarlierLives, network, ...lives)
  yield* putIncidents(
    network,
    outcomes.flatMap(({ seq, receipt }) => (receipt ? incidentChanges(seq, receipt) : [])),
  )
}

const awaitsResolution = ({ status }: SweptReceipt): boolean => status === "firing" || status === "unresolved"

/** The ids of those alerts that fire, or that a rollback could make fire again. */
function* openAlerts(
  network: string,
  receipts: ReadonlyArray<SweptReceipt>,
  parseAddress: ParseAddress | undefined,
): Queries<ReadonlySet<string>> {
  if (receipts.length === 0) return new Set()
  const series = yield* readSeries(network)
  const wanted = receipts.flatMap(({ key, monitor, alertKey }) =>
    keysOfAlert(series, monitor, alertKey!, parseAddress).map((each) => ({ ...each, id: alertIdIn(key) })),
  )
  return new Set((yield* statesWithAlerts(network, wanted)).map(({ firing }) => firing!.alert.id))
}

/**
 * Those receipts that no delivery can ask for any more. No index leads from an alert to its deliveries, so its receipt
 * stays while the backlog or the dead letters of its sink could hold one.
 */
export function* unneededReceipts(
  network: string,
  receipts: ReadonlyArray<SweptReceipt>,
  parseAddress: ParseAddress | undefined,
  now: number,
): Queries<ReadonlyArray<SweptReceipt>> {
  const open = yield* openAlerts(network, receipts.filter(awaitsResolution), parseAddress)
  const unneeded: Array<SweptReceipt> = []
  for (const [sink, ofSink] of Map.groupBy(receipts, ({ sink }) => sink)) {
    const [next] = yield* all<[kind: string]>(receiptSql.nextUndeliveredKind, network, sink)
    const dead = yield* all<[monitor: string, kind: string]>(receiptSql.deadKinds, network, sink)
    const isNeeded = (receipt: SweptReceipt) => {
      const { key, status, monitor, lastsUntil } = receipt
      if (status === "plain") return lastsUntil !== null && lastsUntil > now
      const kinds = [...(next ?? []), ...dead.flatMap(([of, kind]) => (of === monitor ? [kind] : []))]
      return awaitsResolution(receipt) ? open.has(alertIdIn(key)) || kinds.length > 0 : kinds.includes("retracted")
    }
    unneeded.push(...ofSink.filter((receipt) => !isNeeded(receipt)))
  }
  return unneeded
}

export const receiptOperations = ({ read }: Database): ReceiptOperations => ({
  hasReceipts: (network, sink) =>
    read("hasReceipts", function* () {
      return (yield* all(receiptSql.anyReceipt, network, sink)).length > 0
    }),

  receipts: (network, sink, keys) => read("receipts", () => RECEIPT.all(receiptSql.receipts, network, sink, keys)),

  // Each statement commits by itself. While the receipt is there, the incident is closed again.
  forgetIncident: (network, sink, key, receivers) =>
    read("forgetIncident", function* () {
      yield* putIncidents(
        network,
        receivers.map((receiver) => ({ sink, receiver, alertId: key, seq: 0, isOpen: false })),
      )
      yield* run(receiptSql.deleteReceipt, network, sink, key)
    }),

  lastingReceipts: (network, sink, { after, limit, now }) =>
    read("lastingReceipts", () => RECEIPT.all(receiptSql.lastingReceipts, network, sink, after, limit, now)),

  firingReceipts: (network, sink, { after, limit }) =>
    read("firingReceipts", () => FIRING.all(receiptSql.firingReceipts, network, sink, after, limit)),
})
