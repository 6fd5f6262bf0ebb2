import { HIT } from "../../gate-rows.ts"
import { NETWORK } from "../../network-columns.ts"

/**
 * The statements of the hot path. Each is an index lookup, and a test checks the plans. The planner has no statistics,
 * so CROSS JOIN fixes the join order and INDEXED BY fixes the index.
 */

const stillUndelivered = `settled_at IS NULL
  AND (kind = 'retracted' OR NOT EXISTS (SELECT 1 FROM matches m WHERE m.pk = match_pk AND m.ended = 1))`

/** Columns of an inserted match and delivery, in order. */
export const matchColumns =
  "pk, id, life, network, monitor, revision, primary_pos, secondary_pos, event_time, position, late, ended, emission, kept_primary, kept_secondary, payload"
export const deliveryColumns =
  "seq, network, sink, match_pk, kind, primary_pos, secondary_pos, state, attempts, slot, digest, created_at, settled_at, died, dead_monitor, dead_kind, reason"
export const hitColumns =
  "pk, network, monitor, revision, gate_key, id, primary_pos, secondary_pos, event_time, window_ms, consumed, kept_primary, kept_secondary, payload, amount, distinct_value"
export const eventColumns =
  "seq, id, type, version, encoding, traceparent, depth, created_at, match_pk, match_id, life, kind, network, primary_pos, emission"
export const actionDeliveryColumns = "event_seq, action, match_id, state, attempts, due, created_at"

export const sql = {
  network: `SELECT ${NETWORK.sqlite} FROM pipelines WHERE network = ?`,
  exists: `SELECT 1 FROM networks WHERE id = ?`,
  insertNetwork: `INSERT INTO pipelines (network, epoch) VALUES (?, ?)`,
  updateNetwork: `UPDATE pipelines SET ${NETWORK.sqlite.replaceAll(/\w+/g, "$& = ?")} WHERE network = ?`,
  counter: `SELECT value FROM counters WHERE name = ?`,
  updateCounter: `UPDATE counters SET value = ? WHERE name = ?`,

  /**
   * Marks a network's undelivered rows in a range of `seq` as delivered. The `+` makes SQLite search by `seq`, not
   * through all undelivered rows of the network.
   */
  delivered: `UPDATE deliveries SET state = 'delivered', attempts = ?, reason = ?, settled_at = ?
    WHERE seq BETWEEN ? AND ? AND +network = ? AND ${stillUndelivered}`,
  dead: `UPDATE deliveries SET state = 'dead', attempts = ?, reason = ?, cause = ?, auto_replay = ?, settled_at = ?, died = ?,
    dead_monitor = (SELECT monitor FROM matches WHERE pk = match_pk), dead_kind = kind WHERE seq = ? AND network = ? AND ${stillUndelivered}`,
  tried: `UPDATE deliveries SET attempts = ? WHERE seq = ? AND network = ? AND settled_at IS NULL`,
  offeredAs: `UPDATE deliveries SET state = 'offered', digest = ? WHERE seq = ? AND network = ? AND ${stillUndelivered}`,
  offered: `UPDATE deliveries SET state = 'offered' WHERE seq = ? AND network = ? AND state = 'pending' AND ${stillUndelivered}`,

  hitsInRange: `SELECT 1 FROM gate_hits WHERE network = ? AND primary_pos >= ? AND primary_pos <= ? LIMIT 1`,
  hit: `SELECT 1 FROM gate_hits WHERE network = ? AND primary_pos = ? AND secondary_pos = ? AND monitor = ? AND id = ?`,
  sessionHits: `SELECT ${HIT.sqlite}
    FROM gate_hits INDEXED BY gate_hits_session
    WHERE monitor = ? AND revision = ? AND gate_key = ? AND consumed = ? AND event_time >= ? AND event_time <= ?`,
  heldTotal: `SELECT total(amount) FROM gate_hits INDEXED BY gate_hits_amount
    WHERE monitor = ? AND revision = ? AND gate_key = ? AND event_time >= ? AND event_time <= ?
    AND consumed = 0 AND amount IS NOT NULL`,
  hitPayload: `SELECT payload FROM gate_hits WHERE pk = ?`,
  consumeHit: `UPDATE gate_hits SET consumed = 1, kept_primary = ?, kept_secondary = ? WHERE pk = ?`,

  lastEvent: `SELECT seq FROM sqlite_sequence WHERE name = 'blockwatcher_events'`,
  eventOf: `SELECT e.seq FROM matches m CROSS JOIN blockwatcher_events e INDEXED BY blockwatcher_events_match
    ON e.match_id = m.id AND e.life = m.life AND e.kind = 'match' WHERE m.pk = ?`,
  retractEvent: `INSERT INTO blockwatcher_events (seq, id, type, version, encoding, tenant, traceparent, depth, created_at, match_pk, match_id, life, kind, network, primary_pos, emission)
    SELECT ?, id || '-r', type, version, encoding, tenant, coalesce(?, traceparent), depth, ?, match_pk, match_id, life, 'retracted', network, primary_pos, emission
    FROM blockwatcher_events WHERE seq = ?`,
  retractTo: `INSERT INTO blockwatcher_action_deliveries (${actionDeliveryColumns})
    SELECT ?, action, match_id, 'waiting', 0, ?, ? FROM blockwatcher_action_deliveries WHERE event_seq = ? ORDER BY pk`,
} as const
