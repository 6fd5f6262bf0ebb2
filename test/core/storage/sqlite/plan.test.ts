import { Effect } from "effect"
import { assert, beforeAll, describe, it } from "vitest"
import { byPosition } from "../../../../core/storage/sqlite/queries/runner.ts"
import { open } from "../../../../core/storage/sqlite/open.ts"
import { sql } from "../../../../core/storage/sqlite/queries/sql.ts"
import { sharedStatements } from "../statements.ts"

const statements: Record<string, string> = { ...sql, ...sharedStatements("sqlite") }

/** The planner's steps for each statement, on tables that are empty. */
const plans = new Map<string, ReadonlyArray<string>>()

beforeAll(() =>
  Effect.gen(function* () {
    const { native } = yield* open(":memory:")
    for (const [name, numbered] of Object.entries(statements)) {
      const statement = byPosition(numbered).text
      const values = Array.from({ length: statement.split("?").length - 1 }, () => 1)
      const steps = native.prepare<{ readonly detail: string }>(`EXPLAIN QUERY PLAN ${statement}`).all(...values)
      plans.set(
        name,
        steps.map(({ detail }) => detail),
      )
    }
  }).pipe(Effect.scoped, Effect.runPromise),
)

const planOf = (name: string): ReadonlyArray<string> => plans.get(name)!

describe("hot statements", () => {
  for (const name of Object.keys(statements)) {
    it(`${name} reads no whole table of rows`, () => {
      const scans = planOf(name).filter((step) =>
        /^SCAN (matches|deliveries|m|d|e|s|r|receipts|alert_states|alert_reminders|anchors|gate_hits|source_\w+|blockwatcher_\w+)\b/.test(
          step,
        ),
      )
      assert.deepStrictEqual(scans, [])
    })
  }

  const sorted = [
    "undelivered",
    "nextUndeliveredSink",
    "feedMatches",
    "feedMatchesOf",
    "feedRetracted",
    "feedRetractedOf",
    "sweep",
    "deliveriesOf",
    "records",
    "reviveDead",
    "survivors",
    "deleteHitsAfter",
    "deleteAnswers",
    "answersBefore",
    "sweepEvents",
    "matchState",
    "matchStates",
    "undeliveredToActions",
    "firingReceipts",
    "lastingReceipts",
    "sweepReceipts",
    "nextSilenced",
    "lastSeries",
    "matchesAt",
    "canonicalMatches",
    "lastRetracted",
    "oldestKeys",
    "newestKeys",
    "oldestAcknowledged",
    "newestAcknowledged",
    "oldestKeysOf",
    "newestKeysOf",
    "oldestPositions",
    "newestPositions",
    "oldestRetractions",
    "oldestExtent",
    "newestExtent",
    "oldestWithText",
    "newestWithText",
    "oldestInPeriod",
    "newestInPeriod",
    "openAlerts",
    "matchDeliveries",
    "hitsOfKey",
    "stateAt",
    "silenced",
    "auditRows",
    "auditRowsOfActor",
    "auditRowsOfResource",
    "auditedConfigs",
    "pruneAudit",
    "trimAudit",
    "networkSnapshot",
    "lateAtPositions",
    "openStreams",
  ]
  for (const name of [...sorted, ...Object.keys(statements).filter((name) => /^deadLetters(Between)? /.test(name))]) {
    it(`${name} needs no sort`, () => {
      const plan = planOf(name)
      assert.isNotEmpty(plan)
      assert.isFalse(
        plan.some((step) => step.includes("TEMP B-TREE")),
        plan.join("\n"),
      )
    })
  }

  const indexes: ReadonlyArray<readonly [string, string]> = [
    ["undelivered", "deliveries_owed (network=? AND sink=? AND seq>?)"],
    ["auditRows", "blockwatcher_audit_effect (no_effect=? AND rowid<?)"],
    ["auditRowsOfActor", "blockwatcher_audit_actor (actor=? AND no_effect=? AND rowid<?)"],
    ["auditRowsOfResource", "blockwatcher_audit_resource (resource=? AND no_effect=? AND rowid<?)"],
    ["receipts", "receipts_1 (network=? AND sink=? AND receipt_key=?)"],
    ["endEarlierLives", "receipts_1 (network=? AND sink=? AND receipt_key=? AND life<?)"],
    ["anyReceipt", "receipts_1 (network=? AND sink=?)"],
    ["firingReceipts", "receipts_firing (network=? AND sink=? AND receipt_key>?)"],
    ["putReceipts", "d USING INTEGER PRIMARY KEY (rowid=?)"],
    ["sweepReceipts", "deliveries_journal (network=? AND primary_pos=? AND match_pk=?)"],
    ["deleteReceipts", "receipts_journal (network=? AND primary_pos=? AND match_pk=? AND seq=?)"],
    ["matchesAt", "matches_identity (network=? AND primary_pos=?)"],
    ["lastRetracted", "matches_monitor_ended (network=? AND monitor=? AND ended_position>?)"],
    [
      "matchDeliveries",
      "matches_identity (network=? AND primary_pos=? AND secondary_pos=? AND id=? AND life>? AND life<?)",
    ],
    ["matchDeliveries", "deliveries_journal (network=? AND primary_pos=? AND match_pk=?)"],
    [
      "hitsOfKey",
      "gate_hits_session (monitor=? AND revision=? AND gate_key=? AND consumed=? AND event_time>? AND event_time<?)",
    ],
    ["stateAt", "(network=? AND series=? AND gate_key=? AND (primary_pos,secondary_pos)<(?,?))"],
    ["newestKeys", "matches_position (network=? AND position>? AND position<?)"],
    [
      "newestPositions",
      "COVERING INDEX matches_monitor_position (network=? AND monitor=? AND position>? AND position<?)",
    ],
    ["oldestInPeriod", "matches_time (network=? AND <expr>=? AND event_time>? AND event_time<?)"],
    ["newestInPeriod", "matches_time (network=? AND <expr>=? AND event_time>? AND event_time<?)"],
    ["matchById", "matches_id (<expr>=? AND <expr>=?)"],
    ["openAlerts", "alert_states_open ((network,primary_pos,secondary_pos,series,gate_key)>(?,?,?,?,?) AND network<?)"],
    ["openAlert", "alert_states_id (<expr>=?)"],
    ["escalatedAlert", "alert_states_escalation (<expr>=?)"],
    ["openAlertsOf", "alert_series_monitor (monitor=?)"],
    ["seriesOf", "alert_series_monitor (monitor=?)"],
    ["openAlertCount", "alert_states_open (network>? AND network<?)"],
    ["takeBackOffers", "INTEGER PRIMARY KEY (rowid=?)"],
    ["openSlots", "deliveries_owed (network=?)"],
    ["nextUndeliveredSink", "deliveries_owed (network=? AND sink>?)"],
    ["newestLives", "matches_identity (network=? AND primary_pos=? AND secondary_pos=? AND id=?)"],
    ["anyInRange", "matches_identity (network=? AND primary_pos>? AND primary_pos<?)"],
    ["feedMatches", "matches_position (network=? AND position>? AND position<?)"],
    ["feedMatchesOf", "matches_monitor_position (network=? AND monitor=? AND position>? AND position<?)"],
    ["feedRetracted", "matches_ended (network=? AND ended_position>? AND ended_position<?)"],
    ["feedRetractedOf", "matches_monitor_ended (network=? AND monitor=? AND ended_position>? AND ended_position<?)"],
    ["networkSnapshot", "anchors_1 (network=? AND primary_pos=?)"],
    ["networkSnapshot", "deleted_feeds USING PRIMARY KEY (network=? AND monitor=?)"],
    ["lateInBlocks", "matches_identity (network=? AND primary_pos>? AND primary_pos<?)"],
    ["lateAtPositions", "matches_position (network=? AND position>? AND position<?)"],
    ["heldPosition", "open_streams USING PRIMARY KEY (network=?)"],
    ["undeliveredCount network=true sink=true monitor=true", "deliveries_owed (network=? AND sink=?)"],
    ["delivered", "INTEGER PRIMARY KEY (rowid=?)"],
    ["sweep", "matches_unlisted (network=? AND pk>?)"],
    ["standing", "matches_identity (network=? AND (primary_pos,secondary_pos)>(?,?))"],
    ["cancelOrDiscard", "INTEGER PRIMARY KEY (rowid=?)"],
    ["deliveriesOf", "deliveries_journal (network=? AND primary_pos=? AND match_pk=?)"],
    ["reviveDead", "deliveries_dead_retracted (network=? AND (primary_pos,secondary_pos)>(?,?))"],
    ...[1, 2, 3].flatMap((kinds): ReadonlyArray<readonly [string, string]> => [
      [
        `deadLetters sink=false monitor=false kinds=${kinds}`,
        "deliveries_letters (network=? AND dead_kind=? AND died>?)",
      ],
      [
        `deadLetters sink=true monitor=false kinds=${kinds}`,
        "deliveries_letters_sink (network=? AND sink=? AND dead_kind=? AND died>?)",
      ],
      [
        `deadLetters sink=false monitor=true kinds=${kinds}`,
        "deliveries_letters_monitor (network=? AND dead_monitor=? AND dead_kind=? AND died>?)",
      ],
      [
        `deadLetters sink=true monitor=true kinds=${kinds}`,
        "deliveries_letters_sink_monitor (network=? AND sink=? AND dead_monitor=? AND dead_kind=? AND died>?)",
      ],
      [
        `deadLettersBetween sink=true monitor=false kinds=${kinds}`,
        "COVERING INDEX deliveries_letters_sink (network=? AND sink=? AND dead_kind=? AND died>? AND died<?)",
      ],
    ]),
    ["deadLetters of a group monitor=false", "_group (<expr>=? AND network=? AND sink=? AND dead_kind=? AND died>?)"],
    ["letterGroups", "_group (<expr>=? AND network=? AND sink=? AND dead_kind=? AND died>?)"],
    ["letterGroupsOf", "(<expr>=? AND network=? AND sink=? AND dead_monitor=? AND dead_kind=? AND died>?)"],
    ["letterNetworks", "PRIMARY KEY (monitor=?)"],
    ["reminded", "alert_states_reminded (network=? AND series=? AND reminded_at>?)"],
    ["nextSilenced", "alert_states_silenced (network=? AND series=? AND silenced>?)"],
    ["endLetters", "INTEGER PRIMARY KEY (rowid=?)"],
    ["undeliveredRetraction", "deliveries_journal (network=? AND primary_pos=? AND match_pk=?)"],
    [
      "deadLetterCount network=true sink=true monitor=true",
      "dead_letter_counts_1 (network=? AND sink=? AND monitor=? AND kind=?)",
    ],
    ["requeueableRetractions", "deliveries_dead_retracted_sink (network=? AND sink=? AND died>?)"],
    ["standingMembers", "matches_kept (network=? AND (kept_primary,kept_secondary)>(?,?))"],
    ["hit", "gate_hits_identity (network=? AND primary_pos=? AND secondary_pos=? AND monitor=? AND id=?)"],
    ["hitsInRange", "gate_hits_identity (network=? AND primary_pos>? AND primary_pos<?)"],
    [
      "sessionHits",
      "gate_hits_session (monitor=? AND revision=? AND gate_key=? AND consumed=? AND event_time>? AND event_time<?)",
    ],
    ["newestHit", "gate_hits_identity (network=? AND primary_pos<?)"],
    ["sweepHits", "gate_hits_kept (network=? AND (kept_primary,kept_secondary)>(?,?) AND kept_primary<?)"],
    ["deleteHitsAfter", "gate_hits_identity (network=? AND (primary_pos,secondary_pos)>(?,?))"],
    ["matchState", "blockwatcher_events_match (match_id=?)"],
    ["matchStates", "blockwatcher_events_match (match_id=?)"],
    ["eventOf", "blockwatcher_events_match (match_id=? AND life=?)"],
    ["unreferencedMatches", "blockwatcher_events_match (match_id=? AND life=?)"],
    ["retractTo", "blockwatcher_action_deliveries_event (event_seq=?)"],
    ["undeliveredToActions", "deliveries_owed (network=? AND sink=?)"],
    ["letterToActions", "INTEGER PRIMARY KEY (rowid=?)"],
    ["sweepEvents", "blockwatcher_events_age (network=? AND created_at>? AND created_at<?)"],
    ["sweepEvents", "blockwatcher_action_deliveries_event (event_seq=?)"],
    ["deleteActionDeliveries", "blockwatcher_action_deliveries_event (event_seq=?)"],
    ["openActions network=true type=true", "blockwatcher_action_deliveries_due (state=?)"],
    ["survivors", "gate_hits_kept (network=? AND (kept_primary,kept_secondary)>(?,?))"],
  ]
  for (const [name, index] of indexes) {
    it(`${name} is a lookup in ${index}`, () => {
      const plan = planOf(name)
      assert.isTrue(
        plan.some((step) => step.endsWith(index)),
        plan.join("\n"),
      )
    })
  }
})
