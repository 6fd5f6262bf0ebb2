import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { beforeAll } from "vitest"
import { connection } from "../../../../core/storage/postgres/connection.ts"
import { open } from "../../../../core/storage/postgres/open.ts"
import { sql } from "../../../../core/storage/postgres/queries/sql.ts"
import { sharedStatements } from "../statements.ts"
import { genericPlanOf } from "../../../support/postgres-plan.ts"
import { postgresServer } from "../../../support/postgres-server.ts"

const postgres = postgresServer()

const statements: Record<string, string> = { ...sql, ...sharedStatements("postgres") }

/** Many rows of one network, of which many are owed and many dead, as after the outage of a receiver. */
const filled = `
  insert into pipelines (network, epoch) select 'net' || n, 1 from generate_series(1, 5) n;
  insert into matches (pk, id, life, network, monitor, revision, primary_pos, secondary_pos, position, late, ended, payload)
    select n, md5(n::text), 1, 'net1', 'm' || n % 3, 'r', n / 10, n % 10, n, 0, 0, '{}' from generate_series(1, 50000) n;
  insert into deliveries (seq, network, sink, match_pk, kind, primary_pos, secondary_pos, state, attempts, slot, created_at,
      settled_at, died, dead_monitor, dead_kind, reason)
    select n, 'net1', 's' || n % 2, n, 'match', n / 10, n % 10, (array['pending', 'delivered', 'dead'])[n % 3 + 1], 0, 1, 1,
      case when n % 3 > 0 then 1 end, case when n % 3 = 2 then n end, case when n % 3 = 2 then 'm' || n % 4 end,
      case when n % 3 = 2 then (array['match', 'ended', 'retracted'])[n % 5 / 2 + 1] end,
      case when n % 3 = 2 then 'permanent: HTTP ' || (400 + n % 7) end
    from generate_series(1, 50000) n;
  insert into gate_hits (pk, network, monitor, revision, gate_key, id, primary_pos, secondary_pos, event_time, window_ms,
      consumed, kept_primary, kept_secondary, payload)
    select n, 'net1', 'm' || n % 3, 'r', 'k' || n % 100, md5(n::text), n / 10, n % 10, n / 10, 1000, n % 2, n / 10, n % 10, '{}'
    from generate_series(1, 50000) n;
  insert into blockwatcher_events (id, type, version, depth, created_at, match_pk, match_id, life, kind, network, primary_pos)
    select md5(n::text) || k, 'match:m', 1, 0, n, n, md5(n::text), 1, k, 'net1', n / 10
    from generate_series(1, 20000) n, unnest(array['match', 'retracted']) k;
  insert into blockwatcher_action_deliveries (event_seq, action, match_id, state, attempts, due, created_at, settled_at)
    select seq, 'a', match_id, (array['waiting', 'succeeded'])[seq % 2 + 1], 0, 1, 1, case seq % 2 when 1 then 1 end
    from blockwatcher_events;
  insert into anchors (network, primary_pos, hash) select 'net1', n, 'h' from generate_series(1, 5000) n;
  insert into source_records (network, record_key, value, primary_pos, secondary_pos)
    select 'net1', 'key', 'v' || n, n, 0 from generate_series(1, 5000) n;
  insert into alert_states (network, series, gate_key, primary_pos, secondary_pos, seen_primary, seen_secondary, since, status,
      last_primary, last_secondary, expires)
    select 'net1', 1, 'k' || n, n, 0, n, 0, n, (array['waiting', 'firing', 'empty'])[n % 3 + 1], n, 0, case n % 3 when 2 then n end
    from generate_series(1, 5000) n;
  insert into blockwatcher_audit (id, created_at, actor, operation, resource, details, outcome, no_effect)
    select md5(n::text), n, 'a' || n % 3, 'putMonitor', 'm' || n % 100, '{}', 'SUCCEEDED', n % 2 from generate_series(1, 5000) n;
  analyze`

const plansOf = Effect.fnUntraced(function* (url: string) {
  const plans = new Map<string, string>()
  const session = yield* connection(yield* open(Redacted.make(url))).session
  for (const [name, statement] of Object.entries(statements)) {
    plans.set(name, (yield* genericPlanOf(session, statement)).join("\n"))
  }
  return plans
}, Effect.scoped)

const plans = { empty: new Map<string, string>(), full: new Map<string, string>() }

beforeAll(() =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    plans.empty = yield* plansOf(url)
    yield* Effect.promise(() => postgres.server.execute(new URL(url).pathname.slice(1), filled))
    plans.full = yield* plansOf(url)
  }).pipe(Effect.runPromise),
)

const states = ["empty", "full"] as const

describe.each(states)("hot statements on tables that are %s", (tables) => {
  for (const name of Object.keys(statements)) {
    it(`${name} reads no whole table of rows`, () => {
      const plan = plans[tables].get(name)!
      assert.notMatch(plan, /Seq Scan on (matches|deliveries|receipts|anchors|gate_hits|source_\w+|blockwatcher_\w+)/)
      // An index without a condition is read from end to end.
      const lines = plan.split("\n")
      lines.forEach((line, i) => {
        if (
          /Index (Only )?Scan .*on (matches|deliveries|receipts|anchors|gate_hits|source_\w+|blockwatcher_\w+)/.test(
            line,
          )
        ) {
          assert.match(lines[i + 1] ?? "", /Index Cond/, plan)
        }
      })
    })
  }

  const indexes: ReadonlyArray<readonly [string, string, string]> = [
    ...["newest", "withAlert", "deleteRows", "deleteOldest", "moveKey", "acknowledgeAlert"].map(
      (name) => [name, "alert_states_pkey", "AND (gate_key = "] as const,
    ),
    ["active", "alert_states_pkey", "network = $1) AND (series = $2) AND (gate_key >= $3)"],
    ["deleteOfSeries", "alert_states_pkey", "network = $1) AND (series = $2)"],
    ["series", "alert_states_firing", "network = $1) AND (series = a.series)"],
    ["waiting", "alert_states_waiting", "network = $1) AND (series = $2)"],
    ["firing", "alert_states_firing", "network = $1) AND (series = $2)"],
    ["nextSilenced", "alert_states_silenced", "network = $1) AND (series = $2) AND (silenced > $3)"],
    ["silenced", "alert_states_silenced", "network = $1) AND (series = $2) AND (silenced >= $3) AND (silenced <= $3)"],
    ["after", "alert_states_last", "network = $1) AND (ROW(last_primary, last_secondary) > ROW($2, $3))"],
    ["reminded", "alert_states_reminded", "network = $1) AND (series = $2)"],
    ["takeReminders", "alert_reminders_pkey", "network = $1) AND (primary_pos >= $2)"],
    ["undoReminder", "alert_states_pkey", "network = $1) AND (series = $2) AND (gate_key = $3)"],
    ["deleteReminders", "alert_reminders_pkey", "network = $1) AND (primary_pos < $2)"],
    ["expired", "alert_states_expires", "network = $1) AND (expires < $2)"],
    ["undelivered", "deliveries_owed", "network = $1) AND (sink = $2) AND (seq > $3)"],
    ...["receipts", "endEarlierLives"].map((name) => [name, "receipts_pkey", "AND (receipt_key = u.key)"] as const),
    ["auditRows", "blockwatcher_audit_effect", "COALESCE(no_effect) = $1) AND (COALESCE(seq) < $2)"],
    ["auditRowsOfActor", "blockwatcher_audit_actor", "actor = $4) AND (no_effect = $1) AND (COALESCE(seq) < $2)"],
    [
      "auditRowsOfResource",
      "blockwatcher_audit_resource",
      "resource = $4) AND (no_effect = $1) AND (COALESCE(seq) < $2)",
    ],
    ["trimAudit", "blockwatcher_audit_actor", "actor = $1) AND (no_effect = 1)"],
    ["heldMatches", "receipts_pkey", "(sink = $2) AND (ROW(receipt_key, life) > ROW($3, $4))"],
    ["anyReceipt", "receipts_pkey", "network = $1) AND (sink = $2)"],
    ["firingReceipts", "receipts_firing", "network = $1) AND (sink = $2) AND (receipt_key > $3)"],
    ["putReceipts", "deliveries_pkey", "seq = u.seq)"],
    ["sweepReceipts", "receipts_journal", "network = $1) AND (primary_pos < $2) AND (ROW(primary_pos, match_pk, seq)"],
    ["sweepReceipts", "deliveries_journal", "(primary_pos = r.primary_pos) AND (match_pk = r.match_pk)"],
    ["deleteReceipts", "receipts_journal", "network = $1) AND (primary_pos = u.p) AND (match_pk = u.pk)"],
    ["nextUndeliveredKind", "deliveries_owed", "network = $1) AND (sink = $2)"],
    ["matchesAt", "matches_identity", "network = $1) AND (primary_pos = $3)"],
    ["lastRetracted", "matches_monitor_ended", "network = $1) AND (monitor = $2)"],
    ["matchDeliveries", "matches_identity", "(primary_pos = u.p) AND (secondary_pos = u.s) AND (id = u.id)"],
    ["matchDeliveries", "deliveries_journal", "AND (match_pk = matches.pk)"],
    ...["oldest", "newest"].flatMap((end): ReadonlyArray<readonly [string, string, string]> => [
      [`${end}Keys`, "matches_position", 'network = $1) AND ("position" > $2) AND ("position" <= $3)'],
      [`${end}Acknowledged`, "matches_acknowledged", 'network = $1) AND ("position" > $2) AND ("position" <= $3)'],
      [`${end}Extent`, "matches_position", 'network = $1) AND ("position" > $2) AND ("position" <= $3)'],
      [`${end}WithText`, "matches_position", 'network = $1) AND ("position" > $2) AND ("position" <= $3)'],
      [`${end}KeysOf`, "matches_monitor_position", 'network = $1) AND (monitor = $5) AND ("position" > $2)'],
      [`${end}Positions`, "matches_monitor_position", 'network = $1) AND (monitor = u.id) AND ("position" > $2)'],
      [`${end}InPeriod`, "matches_time", ".n) AND (event_time >= $4) AND (event_time < $5)"],
    ]),
    ["keysAt", "matches_position", 'network = $1) AND ("position" >= u.at)'],
    ["matchById", "matches_id", ".n) AND (substr(id, 1, 8) = substr($1, 1, 8))"],
    ["openAlerts", "alert_states_open", "ROW(network, primary_pos, secondary_pos, series, gate_key) > ROW("],
    ["openAlert", "alert_states_id", "= substr($1, 1, 7))"],
    ["escalatedAlert", "alert_states_escalation", "= substr($1, 1, 7))"],
    ["openAlertsOf", "alert_series_monitor", "monitor = $3)"],
    ["openAlertsOf", "alert_states_firing", "network = a.network) AND (series >= a.series)"],
    ["hitsOfKey", "gate_hits_session", "monitor = $1) AND (revision = $2) AND (gate_key = $3) AND (consumed = $4)"],
    ["stateAt", "alert_states_pkey", "network = $1) AND (series = $2) AND (gate_key = $3)"],
    ["originals", "deliveries_pkey", "seq = ANY ($1))"],
    ["takeBackOffers", "deliveries_pkey", "seq = ANY ($2))"],
    ["openSlots", "deliveries_owed", "network = $1)"],
    ["nextUndeliveredSink", "deliveries_owed", "network = $1) AND (sink > $2)"],
    [
      "newestLives",
      "matches_identity",
      "network = $1) AND (primary_pos = u.p) AND (secondary_pos = u.s) AND (id = u.id)",
    ],
    ["anyInRange", "matches_identity", "network = $1) AND (primary_pos >= $2) AND (primary_pos <= $3)"],
    ["settle", "deliveries_pkey", "seq = u.seq)"],
    ["standing", "matches_identity", "network = $1) AND (ROW(primary_pos, secondary_pos) >= ROW($2, $3))"],
    ["endMatches", "matches_pkey", "pk = u.pk)"],
    ["deliveriesOf", "deliveries_journal", "network = $1) AND (primary_pos = u.p) AND (match_pk = u.pk)"],
    ["reviveDead", "deliveries_dead_retracted", "network = $1) AND (ROW(primary_pos, secondary_pos) >= ROW($2, $3))"],
    ["cancelOrDiscard", "deliveries_pkey", "seq = ANY ($2))"],
    ["feedMatches", "matches_position", 'network = $1) AND ("position" > $2) AND ("position" <= $3)'],
    ["feedMatchesOf", "matches_monitor_position", 'network = $1) AND (monitor = $5) AND ("position" > $2)'],
    ["feedRetracted", "matches_ended", "network = $1) AND (ended_position > $2)"],
    ["feedRetractedOf", "matches_monitor_ended", "network = $1) AND (monitor = $5) AND (ended_position > $2)"],
    ["networkSnapshot", "anchors_pkey", "network = $1) AND (primary_pos = $3)"],
    ["networkSnapshot", "deleted_feeds_pkey", "network = $1) AND (monitor = '')"],
    ["lateInBlocks", "matches_identity", "network = $1) AND (primary_pos >= $2) AND (primary_pos <= $3)"],
    ["lateAtPositions", "matches_position", 'network = $1) AND ("position" > $2) AND ("position" <= $3)'],
    ["heldPosition", "open_streams_pkey", "network = $1)"],
    ["undeliveredCount network=true sink=true monitor=true", "deliveries_owed", "network = p.network) AND (sink = $2)"],
    ["countUndelivered", "deliveries_owed", "network = $1) AND (sink = $2) AND (seq > $3)"],
    ["oldestUndelivered", "deliveries_owed", "network = $1) AND (sink = $2)"],
    ["standingMembers", "matches_kept", "network = $1) AND (ROW(kept_primary, kept_secondary) >= ROW($2, $3))"],
    ["replayDelivered", "deliveries_pkey", "seq = $3)"],
    ["replayFailed", "deliveries_pkey", "seq = $5)"],
    ["discard", "deliveries_pkey", "seq = ANY ($2))"],
    ["requeueableRetractions", "deliveries_dead_retracted_sink", "network = $1) AND (sink = $2) AND (died > 0)"],
    ["deadLetter", "deliveries_pkey", "seq = $1)"],
    ["recordedHits", "gate_hits_identity", "network = $1) AND (primary_pos = u.p) AND (secondary_pos = u.s)"],
    [
      "sessionHits",
      "gate_hits_session",
      "monitor = u.monitor) AND (revision = u.revision) AND (gate_key = u.gate_key) AND (consumed = u.consumed) AND (event_time >= u.first) AND (event_time <= u.last)",
    ],
    [
      "sweepHits",
      "gate_hits_kept",
      "network = $1) AND (kept_primary < $2) AND (ROW(kept_primary, kept_secondary, pk) > ROW($3, $4, $5))",
    ],
    ["newestHit", "gate_hits_identity", "network = $1) AND (primary_pos <= $2)"],
    ["deleteHits", "gate_hits_pkey", "pk = ANY ($1))"],
    ["consumeHits", "gate_hits_pkey", "pk = u.pk)"],
    ["holdHits", "gate_hits_pkey", "pk = ANY ($1))"],
    ["deleteHitsAfter", "gate_hits_identity", "network = $1) AND (ROW(primary_pos, secondary_pos) > ROW($2, $3))"],
    ["records", "source_records_pkey", "network = $1) AND (ROW(record_key, value) > ROW($2, $3))"],
    ["forgetRecords", "source_records_pkey", "network = $1) AND (record_key = u.key) AND (value = u.value)"],
    [
      "deleteRecordsAfter",
      "source_records_cursor",
      "network = $1) AND (ROW(primary_pos, secondary_pos) > ROW($2, $3))",
    ],
    ["survivors", "gate_hits_kept", "network = $1) AND (ROW(kept_primary, kept_secondary) > ROW($2, $3))"],
    ["sweep", "matches_unlisted", "network = $1) AND (pk > $3))"],
    ["deleteMatches", "matches_pkey", "pk = ANY ($1))"],
    ["unreferencedMatches", "blockwatcher_events_match", "match_id = m.id) AND (life = m.life)"],
    ["actionOutcomes", "blockwatcher_events_match", "match_id = u.id) AND (life = u.life)"],
    ["actionOutcomes", "blockwatcher_action_deliveries_event", "event_seq = "],
    ["matchState", "blockwatcher_events_match", "match_id = $1)"],
    ["matchStates", "blockwatcher_events_match", "match_id = u.id)"],
    ["retractEvents", "matches_pkey", "pk = u.pk)"],
    ["retractEvents", "blockwatcher_events_match", "match_id = m.id) AND (life = m.life)"],
    ["retractEvents", "blockwatcher_events_match", "match_id = a.match_id) AND (life = a.life)"],
    ["retractEvents", "blockwatcher_action_deliveries_event", "event_seq = "],
    ["undeliveredToActions", "deliveries_owed", "network = $1) AND (sink = 'actions')"],
    ["letterToActions", "deliveries_pkey", "seq = $1)"],
    ["emitted", "deliveries_pkey", "seq = ANY ($2))"],
    ["sweepEvents", "blockwatcher_events_age", "network = $1) AND (created_at < $2) AND (ROW(created_at, seq"],
    ["sweepEvents", "blockwatcher_events_match", "match_id = e.match_id) AND (life <= e.life)"],
    ["sweepEvents", "blockwatcher_action_deliveries_event", "event_seq = o.seq)"],
    ["deleteEvents", "blockwatcher_events_pkey", "seq = ANY ($1))"],
    ["deleteActionDeliveries", "blockwatcher_action_deliveries_event", "event_seq = ANY ($1))"],
    [
      "withoutEvent",
      "deliveries_journal",
      "network = m.network) AND (primary_pos = COALESCE(m.kept_primary, m.primary_pos)) AND (match_pk = m.pk)",
    ],
    ...[1, 2, 3].flatMap((kinds): ReadonlyArray<readonly [string, string, string]> => [
      [
        `deadLetters sink=false monitor=false kinds=${kinds}`,
        "deliveries_letters",
        "network = $3) AND (dead_kind = 'retracted') AND (died > $2)",
      ],
      [
        `deadLetters sink=true monitor=false kinds=${kinds}`,
        "deliveries_letters_sink",
        "network = $3) AND (sink = $4) AND (dead_kind = 'retracted') AND (died > $2)",
      ],
      [
        `deadLetters sink=false monitor=true kinds=${kinds}`,
        "deliveries_letters_monitor",
        "network = $3) AND (dead_monitor = $4) AND (dead_kind = 'retracted') AND (died > $2)",
      ],
      [
        `deadLetters sink=true monitor=true kinds=${kinds}`,
        "deliveries_letters_sink_monitor",
        "network = $3) AND (sink = $4) AND (dead_monitor = $5) AND (dead_kind = 'retracted') AND (died > $2)",
      ],
      [
        `deadLettersBetween sink=true monitor=false kinds=${kinds}`,
        "deliveries_letters_sink",
        "network = $3) AND (sink = $4) AND (dead_kind = 'retracted') AND (died > $2) AND (died <= $5)",
      ],
    ]),
    ["deadLetters of a group monitor=false", "deliveries_letters_group", "(sink = $4) AND (dead_kind = 'match')"],
    ["deadLetters of a group monitor=true", "deliveries_letters_group_monitor", "(dead_monitor = $5) AND (dead_kind"],
    ["letterGroups", "deliveries_letters_group", "(dead_kind = g.kind) AND (died > 0)"],
    ["letterGroupsOf", "deliveries_letters_group_monitor", "(dead_kind = g.kind) AND (died > 0)"],
    ["letterNetworks", "dead_letter_groups_pkey", "monitor = $1)"],
    ["endLetters", "deliveries_pkey", "seq = ANY ($1))"],
    [
      "undeliveredRetraction",
      "matches_identity",
      "network = $1) AND (primary_pos = $2) AND (secondary_pos = $3) AND (id = $4)",
    ],
    ["undeliveredRetraction", "deliveries_journal", "network = $1) AND (primary_pos = "],
  ]
  for (const [name, index, condition] of indexes) {
    it(`${name} is a lookup in ${index}`, () => {
      const plan = plans[tables].get(name)!
      const lines = plan.split("\n").map((line) =>
        line
          .replaceAll("::text", "")
          .replaceAll("d.", "")
          .replaceAll("m_1.", "")
          .replaceAll(/d_\d\./g, ""),
      )
      const found = lines.some((line, i) => line.includes(` ${index} on `) && (lines[i + 1] ?? "").includes(condition))
      assert.isTrue(found, plan)
    })
  }

  const bare =
    /^(audit\w+|\w+Audit|undelivered|oldestUndelivered|nextUndeliveredSink|feedMatches|feedMatchesOf|feedRetracted|feedRetractedOf|networkSnapshot|lateAtPositions|sweep|sweepHits|newestHit|reviveDead|requeueableRetractions|standingMembers|survivors|deleteHitsAfter|sweepEvents|undeliveredToActions|deadLetters(Between)? .*kinds=1)$/
  for (const name of Object.keys(statements).filter((statement) => bare.test(statement))) {
    it(`${name} needs no sort`, () => {
      assert.notMatch(plans[tables].get(name)!, /Sort/)
    })
  }
})
