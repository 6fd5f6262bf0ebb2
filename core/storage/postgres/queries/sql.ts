import { computed, rowOf } from "../../columns.ts"
import { ENCODING } from "../../events.ts"
import { hitIn } from "../../gate-rows.ts"

/** The columns of a stored hit, with `place`, which is the number of its range, from 1. */
export const SESSION_HIT = rowOf({ place: computed<number>("u.place"), hit: hitIn("n") })

/**
 * The statements of the hot path. Each is planned once per connection, without statistics (see session.ts). Lookups by
 * the items of an array use LATERAL or only the key, so that the planner cannot scan a network's rows instead.
 * `coalesce` hides a column from an unsuitable index. A test checks the plans.
 */

const deliveryColumns = `seq, network, sink, match_pk, kind, primary_pos, secondary_pos, state, attempts, slot, digest, created_at, settled_at, died, dead_monitor, dead_kind, reason, cause`

/**
 * The rows of the array parameters after parameter `first`. In a select list, `unnest` passes each row on. After FROM, it
 * would first copy every array into a table.
 */
const rowsFrom = (first: number, types: string): string => {
  const columns = types.split(" ").map((type, i) => `unnest($${first + 1 + i}::${type}[])`)
  return `(SELECT ${columns.join(", ")})`
}

/**
 * Inserts deliveries from the array parameters after parameter `first`. $1 is the network, $2 the time, $3 the kind.
 */
const deliveriesFrom = (first: number): string =>
  `INSERT INTO deliveries (${deliveryColumns})
    SELECT u.seq, $1, u.sink, u.pk, $3, u.p, u.s, u.state, 0, u.slot, u.digest, $2,
      CASE WHEN u.state NOT IN ('pending', 'offered') THEN $2::bigint END, u.died, u.dead_monitor,
      CASE u.state WHEN 'dead' THEN $3 END, u.reason, CASE u.state WHEN 'dead' THEN 'permanent' END
    FROM ${rowsFrom(first, "bigint text bigint bigint bigint text integer text bigint text text")}
      u(seq, sink, pk, p, s, state, slot, digest, died, dead_monitor, reason)`

/** The columns of a new event, without the generated `seq`. */
const eventColumns = `id, type, version, encoding, tenant, traceparent, depth, created_at, match_pk, match_id, life, kind, network, primary_pos, emission`
const actionDeliveryColumns = `event_seq, action, match_id, state, attempts, due, created_at`

export const sql = {
  exists: `SELECT 1 FROM networks WHERE id = $1`,
  clock: `SELECT floor(extract(epoch FROM clock_timestamp()) * 1000)::bigint`,
  insertNetwork: `INSERT INTO pipelines (network, epoch) VALUES ($1, 0) ON CONFLICT DO NOTHING`,
  nextBlock: `SELECT nextval($1::text::regclass)`,

  addMatches: `WITH added AS (
      INSERT INTO matches (network, pk, id, life, monitor, revision, primary_pos, secondary_pos, event_time, position,
        late, ended, emission, kept_primary, kept_secondary, payload)
      SELECT $1, u.pk, u.id, u.life, u.monitor, u.revision, u.p, u.s, u.time, u.position, $4, 0, u.emission, u.kept_p,
        u.kept_s, u.payload
      FROM ${rowsFrom(4, "bigint text bigint text text bigint bigint bigint bigint text bigint bigint text")}
        u(pk, id, life, monitor, revision, p, s, time, position, emission, kept_p, kept_s, payload))
    ${deliveriesFrom(17)}`,
  addDeliveries: deliveriesFrom(3),
  putAnchors: `INSERT INTO anchors (network, primary_pos, hash)
    SELECT $1, u.p, u.hash FROM unnest($2::bigint[], $3::text[]) u(p, hash)
    ON CONFLICT (network, primary_pos) DO UPDATE SET hash = excluded.hash`,

  recordedHits: `SELECT u.place
    FROM unnest($2::bigint[], $3::bigint[], $4::text[], $5::text[]) WITH ORDINALITY u(p, s, monitor, id, place)
    CROSS JOIN LATERAL (SELECT h.monitor, h.id FROM gate_hits h
      WHERE h.network = $1 AND (h.primary_pos, h.secondary_pos) = (u.p, u.s)
      ORDER BY h.monitor, h.id OFFSET 0) n
    WHERE n.monitor = u.monitor AND n.id = u.id`,
  sessionHits: `SELECT ${SESSION_HIT.postgres}
    FROM unnest($2::text[], $3::text[], $4::text[], $5::integer[], $6::bigint[], $7::bigint[], $8::text[])
      WITH ORDINALITY u(monitor, revision, gate_key, consumed, first, last, remaining, place)
    CROSS JOIN LATERAL (SELECT h.network, h.pk, h.id, h.primary_pos, h.secondary_pos, h.event_time, h.amount,
        h.distinct_value FROM gate_hits h
      WHERE h.monitor = u.monitor AND h.revision = u.revision
      AND h.gate_key = u.gate_key AND h.consumed = u.consumed AND h.event_time >= u.first AND h.event_time <= u.last
      AND (u.remaining IS NULL OR u.remaining::numeric < (SELECT sum(t.amount::numeric) FROM gate_hits t
        WHERE t.monitor = u.monitor AND t.revision = u.revision
        AND t.gate_key = u.gate_key AND t.consumed = u.consumed AND t.event_time >= u.first AND t.event_time <= u.last))
      OFFSET 0) n
    WHERE n.network = $1`,
  addHits: `INSERT INTO gate_hits (network, pk, monitor, revision, gate_key, id, primary_pos, secondary_pos, event_time,
      window_ms, consumed, kept_primary, kept_secondary, payload, amount, distinct_value)
    SELECT $1, u.* FROM unnest($2::bigint[], $3::text[], $4::text[], $5::text[], $6::text[], $7::bigint[], $8::bigint[],
      $9::bigint[], $10::bigint[], $11::integer[], $12::bigint[], $13::bigint[], $14::text[], $15::text[], $16::text[]) u`,
  consumeHits: `UPDATE gate_hits h SET consumed = 1, kept_primary = u.p, kept_secondary = u.s
    FROM unnest($1::bigint[], $2::bigint[], $3::bigint[]) u(pk, p, s) WHERE h.pk = u.pk RETURNING h.pk, h.payload`,

  // Retracting a match settles its deliveries in the same transaction, so this need not check `ended`.
  settle: `UPDATE deliveries d SET state = u.state,
      attempts = CASE u.state WHEN 'offered' THEN d.attempts ELSE u.attempts END,
      reason = CASE u.state WHEN 'offered' THEN d.reason ELSE u.reason END,
      digest = coalesce(u.digest, d.digest),
      settled_at = CASE u.state WHEN 'offered' THEN NULL ELSE $2::bigint END,
      died = u.died,
      cause = u.cause,
      auto_replay = u.auto_replay,
      dead_monitor = CASE u.state WHEN 'dead' THEN (SELECT m.monitor FROM matches m WHERE m.pk = d.match_pk) END,
      dead_kind = CASE u.state WHEN 'dead' THEN d.kind END
    FROM ${rowsFrom(2, "bigint text bigint text bigint text text integer")}
      u(seq, state, attempts, reason, died, digest, cause, auto_replay)
    WHERE d.seq = u.seq AND coalesce(d.network) = $1 AND coalesce(d.settled_at, -1) = -1
      AND (u.state <> 'offered' OR d.state = 'pending' OR u.digest IS NOT NULL)`,

  tried: `UPDATE deliveries d SET attempts = u.attempts FROM unnest($2::bigint[], $3::bigint[]) u(seq, attempts)
    WHERE d.seq = u.seq AND coalesce(d.network) = $1 AND coalesce(d.settled_at, -1) = -1`,

  addEvents: `WITH added AS (
      INSERT INTO blockwatcher_events (${eventColumns})
      SELECT u.id, u.type, 1, ${ENCODING}, NULL, $3::text, 0, $2::bigint, u.pk, u.match_id, u.life, 'match', $1::text, u.p, u.emission
      FROM unnest($4::text[], $5::text[], $6::bigint[], $7::text[], $8::bigint[], $9::bigint[], $10::text[])
        u(id, type, pk, match_id, life, p, emission)
      RETURNING seq, type, match_id)
    INSERT INTO blockwatcher_action_deliveries (${actionDeliveryColumns})
    SELECT a.seq, u.action, a.match_id, 'waiting', 0, $2::bigint, $2::bigint
    FROM added a JOIN unnest($11::text[], $12::text[]) u(type, action) ON u.type = a.type ORDER BY a.seq`,
  retractEvents: `WITH added AS (
      INSERT INTO blockwatcher_events (${eventColumns})
      SELECT e.id || '-r', e.type, e.version, e.encoding, e.tenant, coalesce($2::text, e.traceparent), e.depth, $1::bigint, e.match_pk,
        e.match_id, e.life, 'retracted', e.network, e.primary_pos, e.emission
      FROM unnest($3::bigint[]) WITH ORDINALITY u(pk, place) JOIN matches m ON m.pk = u.pk
      CROSS JOIN LATERAL (SELECT * FROM blockwatcher_events
        WHERE match_id = m.id AND life = m.life AND kind = 'match' OFFSET 0) e
      ORDER BY u.place
      RETURNING seq, match_id, life)
    INSERT INTO blockwatcher_action_deliveries (${actionDeliveryColumns})
    SELECT a.seq, d.action, a.match_id, 'waiting', 0, $1::bigint, $1::bigint
    FROM added a CROSS JOIN LATERAL (SELECT e.seq FROM blockwatcher_events e
      WHERE e.match_id = a.match_id AND e.life = a.life AND e.kind = 'match' OFFSET 0) e
    JOIN blockwatcher_action_deliveries d ON d.event_seq = e.seq ORDER BY a.seq, d.pk`,
} as const
