/* What a downgrade ends or drops, read from the backup that it has written. */
import { Effect } from "effect"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { Derivation } from "../../model/watch.ts"
import { UNAUDITED_KEY } from "../../plugin/contract/batch.ts"
import type { Removal } from "../migrations/0027-waiting-calls.ts"
import { attempt } from "./error.ts"
import { doubtfulHoldsIn } from "./owed-work.ts"
import { column, jsonIn, tablesOf, useFile } from "./sqlite-file.ts"
import { REMOVALS } from "./unsupported.ts"

/** A query that gives one line for each loss, and a table that a backup has if the query applies. */
type Loss = readonly [table: string, lines: string]

const ifAny = (table: string, text: string): Loss => [
  table,
  `SELECT '${text}: ' || count(*) FROM ${table} HAVING count(*) > 0`,
]

const backfills = (fate: string, to: string, where: string, flag = ""): Loss => [
  "rereads",
  `SELECT 'the backfill of monitor "' || monitor || '" ${fate} at block ' || next_primary || '. After the next upgrade, run ' ||
    '\`blockwatcher backfill ' || monitor || ' --from ' || from_primary || coalesce(' --to ' || (${to}), '') ||
    coalesce((SELECT group_concat(' --sink ' || value, '') FROM json_each(sinks)), '') ||
    '${flag && ` ${flag}`}\`'
    FROM rereads WHERE state = 'running' AND recheck IS NULL AND ${where} ORDER BY monitor`,
]

const faultKeys = (kind: "route" | "silence"): Loss => [
  `${kind}s`,
  `SELECT '${kind} "' || id || '" has lost its key faults. Remove that from its seed file too' FROM ${kind}s
    WHERE definition ->> 'faults' IS NOT NULL ORDER BY id`,
]

const ACKNOWLEDGED = `SELECT 'acknowledgements that are dropped: ' || sum(n) FROM (
  SELECT count(acknowledgement) AS n FROM matches UNION ALL SELECT count(acknowledgement) FROM alert_states) HAVING sum(n) > 0`

/** The losses of each downgrade, by the migration that it returns to. */
const LOSSES: Readonly<Record<string, ReadonlyArray<Loss>>> = {
  "0028-unconfirmed": [
    [
      "source_records",
      `SELECT 'the audit of network "' || network || '" forgets the blocks that it still owes. Run \`blockwatcher recheck --network ' ||
        network || ' --from ' || (primary_pos + 1) || ' --to ' || minted_primary || '\`'
        FROM source_records JOIN pipelines USING (network)
        WHERE record_key = '${UNAUDITED_KEY}' AND primary_pos < minted_primary ORDER BY network`,
    ],
    [
      "monitors",
      `SELECT DISTINCT 'the fault gap_unsampled of network "' || network || '" ends, although nobody judged the values of blocks ' ||
        (r.value ->> 'from') || ' to ' || (r.value ->> 'to')
        FROM monitors, json_each(skipped) r WHERE r.value ->> 'code' = 'gap_unsampled' ORDER BY 1`,
    ],
    [
      "rereads",
      `SELECT 'the backfill of monitor "' || monitor || '" sent nothing new from before the start of its network, but that release ' ||
        'takes it for the repair of a late start'
        FROM rereads JOIN source_records USING (network)
        WHERE record_key = 'blockwatcher:gap' AND state = 'done' AND withheld ->> '$.obstacles.beforeStart' IS NOT NULL ORDER BY monitor`,
    ],
    [
      "derivations",
      `SELECT DISTINCT 'watch "' || (derivation ->> 'watch') || '" loses the monitors that only this version derives, such as ' ||
        'those of access controllers, once that release has inspected its addresses'
        FROM derivations WHERE derivation ->> 'inspectedAt' IS NOT NULL ORDER BY 1`,
    ],
  ],
  "0026-seed-bases": [
    backfills("has failed", "request ->> 'to'", "request ->> 'again'", "--again"),
    [
      "derivations",
      `SELECT 'address ' || (derivation ->> 'address') || ' of watch "' || (derivation ->> 'watch') ||
        '" has no monitors yet, and that release judges it only from its inspection on'
        FROM derivations WHERE derivation ->> 'inspectedAt' IS NULL ORDER BY id`,
    ],
  ],
  "0023-acknowledged": [
    [
      "watches",
      `SELECT 'watch "' || w.id || '" is dropped, and its monitors go on as ordinary ones that nothing keeps current. ' ||
        coalesce('Remove its seed file ' || nullif(path, '(resources)'), 'Remove it wherever it is defined')
        FROM watches w LEFT JOIN seeds s ON s.kind = 'watch' AND s.id = w.id AND path <> '' ORDER BY w.id`,
    ],
    [
      "watches",
      `SELECT 'address ' || c.value || ' of watch "' || w.id || '" has no monitors yet, so nothing watches it'
        FROM watches w, json_each(w.canonical) c WHERE NOT EXISTS (
          SELECT 1 FROM derivations d WHERE d.id = (w.definition -> 'addresses' -> c.key ->> 'network') || ' ' || c.value
            AND d.derivation ->> 'inspectedAt' IS NOT NULL)
        ORDER BY w.id, c.key`,
    ],
  ],
  "0018-resource-changes": [
    backfills("has failed", "request ->> 'to'", "request IS NOT NULL"),
    faultKeys("route"),
    faultKeys("silence"),
    [
      "open_incidents",
      `SELECT 'sink "' || sink || '" has open incidents, whose record is dropped, so resolve any that stay open: ' || count(*)
        FROM open_incidents GROUP BY sink`,
    ],
    [
      "blockwatcher_fault_alerts",
      "SELECT 'faults are no longer sent, so close any open incident about one' FROM blockwatcher_fault_alerts LIMIT 1",
    ],
    ["spared_matches", ACKNOWLEDGED],
    ["monitor_values", "SELECT 'the plotted values of monitors are dropped' FROM monitor_values LIMIT 1"],
  ],
  "0007-rules": [
    backfills("is dropped", "to_primary", "true"),
    [
      "rereads",
      `SELECT 'the recheck of network "' || network || '" is dropped at block ' || next_primary || ' of ' || to_primary
        FROM rereads WHERE state = 'running' AND recheck IS NOT NULL ORDER BY network`,
    ],
    ifAny("routes", "routes that are deleted, after their sinks were written into the monitors"),
    ifAny("silences", "silences that are deleted"),
    ifAny("blockwatcher_audit", "entries of the audit log that are dropped"),
  ],
  "0006-events": [
    ["list_entries", `SELECT DISTINCT 'list "' || list || '" is dropped' FROM list_entries ORDER BY 1`],
    [
      "source_records",
      `SELECT 'events of network "' || network || '" that wait for their reads are dropped, from block ' || min(primary_pos) || ' on'
        FROM source_records WHERE record_key = 'deferred' GROUP BY network`,
    ],
  ],
}

const removalText = ({ monitor: { id, title = id, gate }, successor }: Removal): string => {
  const fate = successor === null ? "is deleted" : "only reports new calls from now on, and never pages"
  const alerts = gate?.type === "edge" ? ". Its alerts are resolved, although their calls may still wait" : ""
  return `derived monitor "${id}" (${title}) ${fate}${alerts}`
}

/** A line for each thing in a backup that a downgrade to this migration ends or drops. */
export const lossesAt = Effect.fnUntraced(function* (migration: string, file: string) {
  const { native } = yield* useFile(file)
  return yield* attempt(`read ${file}`, () => {
    const tables = new Set(tablesOf(native))
    const losses = (LOSSES[migration] ?? []).flatMap(([table, lines]) =>
      tables.has(table) ? column<string>(native, lines) : [],
    )
    const holds = migration === "0028-unconfirmed" ? doubtfulHoldsIn(native) : []
    const removals = REMOVALS[migration]?.(
      jsonIn<MonitorDefinition>(native, "monitors"),
      jsonIn<Derivation>(native, "derivations", "derivation"),
    )
    return [...holds, ...(removals ?? []).map(removalText), ...losses]
  })
}, Effect.scoped)
