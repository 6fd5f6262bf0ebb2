/*
 * A match is shown by the revision of its monitor that made it. A commit pays nothing for that: a change of a monitor
 * keeps the revision that it ends, with the number of the monitor's newest match.
 */
import type { EntityManager } from "@mikro-orm/core"
import { Result, Struct } from "effect"
import { type FormerRevision, formerRevisionOf, type Revision } from "../../model/former-revision.ts"
import type { Severity } from "../../model/message.ts"
import { MonitorDefinition, severityOf } from "../../model/resource.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import { columnsOf, computed, rowOf } from "../columns.ts"
import { MonitorRevisionEntity } from "../entities/resources.ts"
import { MatchEntity } from "../entities/rows.ts"
import { execute } from "../orm.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { anyOf, FENCE, hasText, indexedBy, sql } from "../sql.ts"

export interface FormerRevisionOperations {
  /** @internal The former revisions of all monitors. Those of each monitor are in order. */
  readonly formerRevisions: () => Read<ReadonlyArray<FormerRevision>>
  /** @internal The monitors of a network that have a text in a former definition, in any case. */
  readonly formerMonitorsWith: (network: string, text: string) => Read<ReadonlyArray<string>>
  /** @internal The definition of a former revision. Null if it is pruned, or is no valid definition. */
  readonly formerDefinition: (revision: FormerRevision) => Read<MonitorDefinition | null>
}

const r = columnsOf(MonitorRevisionEntity)
const FORMER = rowOf({
  ...Struct.pick(r, ["network", "monitor", "number", "revision", "matchRevision", "untilPk"]),
  severity: r.severity.narrow<Severity>(),
  escalates: computed(`CAST(definition LIKE '%"criticalWhen":%' AS integer)`).map(Boolean),
})
const PROVENANCE = rowOf(Struct.pick(columnsOf(MatchEntity), ["pk", "revision"]))

const OF_MONITOR = "network = $1 AND monitor = $2"

/** How many matches after the start or the end of a revision are asked whether it made them. */
const PROBED = "100"

const formerRevisionSql = {
  formerRevisions: sql`SELECT ${FORMER} FROM monitor_revisions WHERE network >= $1 ORDER BY network, monitor, number`,
  formerRevisionsOf: sql`SELECT ${FORMER} FROM monitor_revisions
    WHERE network = $1 AND monitor ${anyOf("$2", "text")} ORDER BY monitor, number`,
  formerDefinition: sql`SELECT definition FROM monitor_revisions WHERE ${OF_MONITOR} AND number = $3 AND revision = $4`,
  formerMonitorsWith: sql`SELECT monitor FROM monitor_revisions WHERE network = $1 AND ${hasText("definition", "$2")}`,
  currentRevision: sql`SELECT match_revision, definition FROM monitors WHERE network = $1 AND id = $2`,
  // Until the journal has passed a revision's end, a batch or the ends of its alerts may still add matches.
  doubtfulRevisions: sql`SELECT monitor, number FROM monitor_revisions r WHERE network = $1 AND until_primary < $2
    AND (SELECT 1 FROM matches m WHERE m.pk = r.needed_by) IS NULL
    AND (SELECT 1 FROM (SELECT * FROM alert_series a WHERE a.monitor = r.monitor ${FENCE}) a
      WHERE a.network = r.network AND a.revision = r.match_revision AND a.end_reason IS NOT NULL LIMIT 1) IS NULL
    ORDER BY monitor, number LIMIT $3`,
  provenanceOf: sql`SELECT ${PROVENANCE} FROM matches WHERE pk = $1`,
  listedAfter: sql`SELECT ${PROVENANCE} FROM matches ${indexedBy("matches_monitor_position")}
    WHERE ${OF_MONITOR} AND position > coalesce((SELECT position FROM matches WHERE pk = $3), 0) AND pk + 0 > $3
    ORDER BY position LIMIT ${PROBED}`,
  unlistedAfter: sql`SELECT ${PROVENANCE} FROM matches ${indexedBy("matches_monitor_position")}
    WHERE ${OF_MONITOR} AND position IS NULL AND pk + 0 > $3 ORDER BY pk + 0 LIMIT ${PROBED}`,
  noteNeededBy: sql`UPDATE monitor_revisions SET needed_by = $4 WHERE ${OF_MONITOR} AND number = $3`,
  deleteRevision: sql`DELETE FROM monitor_revisions WHERE ${OF_MONITOR} AND number = $3`,
}

const parsed = (json: string): unknown => Result.getOrNull(Result.try(() => JSON.parse(json)))

/** The severity in a stored definition, which may have been damaged by hand. */
export const severityIn = (json: string): Severity => severityOf((parsed(json) ?? undefined) as MonitorDefinition)

/**
 * Keeps the revision of one monitor, if its network has run. Parameters: its severity and its id.
 * @param monitors the table that has it
 */
export const keepRevisionSql = (monitors: string): string => {
  const ofMonitor = "network = o.network AND monitor = o.id"
  return `INSERT INTO monitor_revisions
      (network, monitor, number, revision, match_revision, severity, until_pk, until_primary, definition)
    SELECT o.network, o.id, 1 + coalesce((SELECT max(number) FROM monitor_revisions WHERE ${ofMonitor}), 0),
      o.revision, o.match_revision, ?, (SELECT coalesce(max(pk), 0) FROM (
        SELECT (SELECT pk FROM matches WHERE ${ofMonitor} AND position > 0 ORDER BY position DESC LIMIT 1) AS pk
        UNION ALL SELECT max(pk + 0) FROM matches WHERE ${ofMonitor} AND position IS NULL
        UNION ALL SELECT max(until_pk) FROM monitor_revisions WHERE ${ofMonitor}) newest),
      coalesce(p.minted_primary, 0), o.definition
    FROM ${monitors} o JOIN pipelines p ON p.network = o.network AND p.deleted = 0 WHERE o.id = ?`
}

const KEEP = keepRevisionSql("monitors")

/** Keeps a monitor's current revision as a former one. Call this before the monitor's row is changed or deleted. */
export const keepRevision = (em: EntityManager, monitor: string, severity: Severity): Promise<unknown> =>
  execute(em, KEEP, severity, monitor)

interface Revisions {
  readonly former: ReadonlyArray<FormerRevision>
  readonly current: Revision | undefined
}

/** The match revision and severity that a monitor has now. Undefined if the network has no such monitor. */
export function* currentRevisionOf(network: string, monitor: string): Queries<Revision | undefined> {
  const [row] = yield* all<[string, string]>(formerRevisionSql.currentRevision, network, monitor)
  return row && { matchRevision: row[0], severity: severityIn(row[1]) }
}

/** The former and current revisions of those monitors that have former ones. */
export function* revisionsOf(network: string, monitors: Iterable<string>): Queries<Map<string, Revisions>> {
  const found = yield* FORMER.all(formerRevisionSql.formerRevisionsOf, network, [...new Set(monitors)])
  const revisions = new Map<string, Revisions>()
  for (const [monitor, former] of Map.groupBy(found, (one) => one.monitor)) {
    revisions.set(monitor, { former, current: yield* currentRevisionOf(network, monitor) })
  }
  return revisions
}

/** A stored match that a revision made. Its last one is tried first, because that is kept longest. */
function* matchOf({ former, current }: Revisions, at: number): Queries<number | undefined> {
  const { network, monitor, untilPk } = former[at]!
  const { provenanceOf, listedAfter, unlistedAfter } = formerRevisionSql
  const probes = [
    PROVENANCE.all(provenanceOf, untilPk),
    ...[untilPk, former[at - 1]?.untilPk ?? 0].flatMap((after) =>
      [listedAfter, unlistedAfter].map((statement) => PROVENANCE.all(statement, network, monitor, after)),
    ),
  ]
  for (const probe of probes) {
    const made = (yield* probe).findLast((match) => formerRevisionOf(former, current, match) === former[at])
    if (made !== undefined) return made.pk
  }
  return undefined
}

/** The revisions that one transaction looks at. */
const PRUNED_AT_ONCE = 32

/**
 * Removes revisions that no match needs. The others note one that does, and cost nothing more until it is gone.
 * Returns how many it looked at.
 */
export function* pruneRevisions(network: string, bound: number): Queries<number> {
  const { doubtfulRevisions, deleteRevision, noteNeededBy } = formerRevisionSql
  const doubtful = yield* all<[monitor: string, number: number]>(doubtfulRevisions, network, bound, PRUNED_AT_ONCE)
  const revisions = yield* revisionsOf(
    network,
    doubtful.map(([monitor]) => monitor),
  )
  for (const [monitor, number] of doubtful) {
    const own = revisions.get(monitor)!
    const pk = yield* matchOf(
      own,
      own.former.findIndex((one) => one.number === number),
    )
    if (pk === undefined) yield* run(deleteRevision, network, monitor, number)
    else yield* run(noteNeededBy, network, monitor, number, pk)
  }
  return doubtful.length
}

export const formerRevisionOperations = ({ read }: Database): FormerRevisionOperations => ({
  formerRevisions: () => read("formerRevisions", () => FORMER.all(formerRevisionSql.formerRevisions, "")),

  formerMonitorsWith: (network, text) =>
    read("formerMonitorsWith", () => r.monitor.all(formerRevisionSql.formerMonitorsWith, network, text)),

  formerDefinition: ({ network, monitor, number, revision }) =>
    read("formerDefinition", function* () {
      const [row] = yield* all<[string]>(formerRevisionSql.formerDefinition, network, monitor, number, revision)
      return row === undefined ? null : Result.getOrNull(decodeConfig(MonitorDefinition, parsed(row[0])))
    }),
})
