import { type Emission, emissionOf, type NewMatch, newestOf, type OpenedMatch } from "../../gates/emission.ts"
import { compareCursors, type Cursor } from "../../model/cursor.ts"
import type { Match } from "../../model/sink-event.ts"
import type { Anchor } from "../../plugin/source.ts"
import { cursorOf, type NetworkRow } from "../network-row.ts"
import { all, type Queries, run } from "../queries.ts"
import { anyOf, insertedRows, sql } from "../sql.ts"
import { addSeries, type KeyState, newestStates, readSeries, storeStates } from "./alerts.ts"
import { pruneSql } from "./pruning.ts"
import { type Backfill, type RereadFindings, runningBackfills, updateReread } from "./rereads.ts"
import { type MatchDeliveryTuple, rollbackSql } from "./rollback.ts"

/** A match that has passed the backfill's own gate. */
export type BackfilledMatch = Pick<NewMatch, "id" | "cursor" | "time" | "payload"> & Pick<Match, "event" | "alert">

/** What a backfill stores in one transaction. Storing it again changes nothing. */
export interface BackfillStep extends Pick<Backfill, "monitor" | "run" | "next" | "reason"> {
  readonly state: Exclude<Backfill["state"], "cancelled">
  /** The `effectiveFrom` that the run was started for. */
  readonly to: Cursor
  /** The members of each emission, in order. */
  readonly emissions: ReadonlyArray<ReadonlyArray<BackfilledMatch>>
  /** The hashes of what it has read within the journal. They must agree with the stored ones, and are stored too. */
  readonly anchors: ReadonlyArray<Anchor>
  readonly findings: RereadFindings
}

export const backfillStepSql = {
  effectiveOf: sql`SELECT effective_primary, effective_secondary FROM monitors WHERE id = $1 AND match_revision = $2`,
  hashesAt: sql`SELECT primary_pos, hash FROM anchors WHERE network = $1 AND primary_pos ${anyOf("$2")}`,
  addHashes: sql`INSERT INTO anchors (network, primary_pos, hash) ${insertedRows("bigint", "text")} ON CONFLICT DO NOTHING`,
  unattempted: sql`SELECT seq FROM deliveries WHERE seq ${anyOf("$1")} AND attempts = 0 AND reason IS NOT NULL`,
  setPayload: sql`UPDATE matches SET payload = $2 WHERE pk = $1`,
  storedMatches: {
    sqlite: `SELECT id, pk, life, ended, kept_primary, kept_secondary, payload, position FROM matches
      WHERE network = $1 AND primary_pos = $2 AND secondary_pos = $3 AND id = $4 ORDER BY life DESC LIMIT 1`,
    postgres: `SELECT u.id, n.* FROM unnest($2::bigint[], $3::bigint[], $4::text[]) u(p, s, id)
      CROSS JOIN LATERAL (SELECT m.pk, m.life, m.ended, m.kept_primary, m.kept_secondary, m.payload, m.position FROM matches m
        WHERE m.network = $1 AND m.primary_pos = u.p AND m.secondary_pos = u.s AND m.id = u.id
        ORDER BY m.life DESC LIMIT 1) n`,
  },
}

type StoredTuple = readonly [
  id: string,
  pk: number,
  life: number,
  ended: number,
  keptPrimary: number | null,
  keptSecondary: number | null,
  payload: string,
  position: number | null,
]

const NOT_REPEATED = "matches were not sent again where a sink's delivery is a dead letter or was discarded"

const isUndelivered = ([, , , state]: MatchDeliveryTuple): boolean => state === "dead" || state === "discarded"

/**
 * The matches that nobody has seen, because their predicate failed: they have no feed item, and their deliveries died
 * without an attempt. Returns the deliveries of each.
 */
function* unseenAmong(
  rows: ReadonlyArray<StoredTuple>,
  deliveries: ReadonlyArray<MatchDeliveryTuple>,
): Queries<ReadonlyMap<number, ReadonlyArray<MatchDeliveryTuple>>> {
  const seqs = deliveries.filter(isUndelivered).map(([, seq]) => seq)
  if (seqs.length === 0) return new Map()
  const unattempted = new Set((yield* all<[number]>(backfillStepSql.unattempted, seqs)).flat())
  const hidden = new Set(rows.flatMap((row) => (row[7] === null ? row[1] : [])))
  const byMatch = [...Map.groupBy(deliveries, ([pk]) => pk)]
  return new Map(byMatch.filter(([pk, own]) => hidden.has(pk) && own.every(([, seq]) => unattempted.has(seq))))
}

function* isCurrent({ network, monitor, revision }: Backfill, { to, anchors }: BackfillStep): Queries<boolean> {
  const [row] = yield* all<[number | null, number | null]>(backfillStepSql.effectiveOf, monitor, revision)
  const effectiveFrom = row === undefined ? null : cursorOf(...row)
  if (effectiveFrom === null || compareCursors(effectiveFrom, to) !== 0) return false
  const primaries = anchors.map(({ primary }) => primary)
  const stored = new Map(yield* all<[number, string]>(backfillStepSql.hashesAt, network, primaries))
  return anchors.every(({ primary, hash }) => (stored.get(primary) ?? hash) === hash)
}

/**
 * A match that is canonical already, from an earlier revision or backfill, keeps its row and its place in the feed. It
 * goes only to the sinks that have no delivery of it. One that nobody has seen is replaced, once it has no dead letters.
 */
function* toEmissions(
  network: NetworkRow,
  { monitor, revision, sinks }: Backfill,
  found: BackfillStep["emissions"],
): Queries<{ readonly emissions: ReadonlyArray<Emission>; readonly firstWithheld: number | undefined }> {
  const matches = found.flat()
  const rows = yield* all<StoredTuple>(
    backfillStepSql.storedMatches,
    network.id,
    matches.map(({ cursor }) => cursor.primary),
    matches.map(({ cursor }) => cursor.secondary),
    matches.map(({ id }) => id),
  )
  const stored = new Map(rows.map((row) => [row[0], row]))
  const canonical = matches.flatMap(({ id, cursor }) => {
    const row = stored.get(id)
    return row?.[3] === 0 ? [{ pk: row[1], primary: row[4] ?? cursor.primary }] : []
  })
  const deliveries = yield* all<MatchDeliveryTuple>(
    rollbackSql.deliveriesOf,
    network.id,
    canonical.map(({ primary }) => primary),
    canonical.map(({ pk }) => pk),
  )
  const sent = new Set(
    deliveries.flatMap(([pk, , sink, state]) => (["cancelled", "silenced"].includes(state) ? [] : `${pk} ${sink}`)),
  )
  const unseen = yield* unseenAmong(rows, deliveries)
  const replaced = new Map([...unseen].filter(([, own]) => own.every(([, , , state]) => state === "discarded")))
  yield* run(
    pruneSql.deleteDeliveries,
    [...replaced.values()].flat().map(([, seq]) => seq),
  )
  yield* run(pruneSql.deleteMatches, [...replaced.keys()])
  // The stored event may lack the state that no node gave at the time.
  for (const { id, payload } of matches) {
    const pk = stored.get(id)?.[1]
    if (pk !== undefined && unseen.has(pk)) yield* run(backfillStepSql.setPayload, pk, payload)
  }
  const withheld = new Set(
    deliveries.flatMap((one) => (isUndelivered(one) && sinks.includes(one[2]) && !replaced.has(one[0]) ? one[0] : [])),
  )
  const firstWithheld = canonical.find(({ pk }) => withheld.has(pk))?.primary

  const emissions = found.flatMap((emission) => {
    // Members that are stored under different cursors, or that different sinks lack, cannot stay together.
    const groups = new Map<string, { readonly members: Array<OpenedMatch>; readonly kept?: Cursor | null }>()
    const add = (name: string, member: OpenedMatch, kept?: Cursor | null) => {
      if (!groups.has(name)) groups.set(name, { members: [], ...(kept !== undefined && { kept }) })
      groups.get(name)!.members.push(member)
    }
    for (const { id, cursor, time, payload } of emission) {
      const match = { id, monitor, revision, cursor, time, payload, sinks }
      const row = stored.get(id)
      if (row === undefined || row[3] === 1) {
        add("new", { match, life: row === undefined ? network.firstLife(cursor) : network.lifeAfter(row[2]) })
        continue
      }
      const [, pk, life, , keptPrimary, keptSecondary, storedPayload] = row
      if (replaced.has(pk)) {
        add("new", { match, life })
        continue
      }
      const lacking = sinks.filter((sink) => !sent.has(`${pk} ${sink}`))
      if (lacking.length === 0) continue
      const kept = cursorOf(keptPrimary, keptSecondary)
      const again = { ...match, payload: unseen.has(pk) ? payload : storedPayload, sinks: lacking, isUnsilenced: true }
      add(JSON.stringify([kept ?? pk, lacking]), { match: again, life, pk }, kept)
    }
    return Array.from(groups.values(), ({ members, ...place }) => ({ ...emissionOf(members, false), ...place }))
  })
  return { emissions, firstWithheld }
}

/**
 * Keeps the alerts that the backfill has opened in a series of its own. That has ended from the start, so the owner
 * resolves whatever still fires once the backfill no longer runs. Returns its id.
 */
function* trackAlerts(
  { network, monitor, revision, ...job }: Backfill,
  matches: ReadonlyArray<BackfilledMatch>,
  emissions: ReadonlyArray<Emission>,
): Queries<number | null> {
  const alerts = matches.flatMap(({ alert, ...match }) => (alert === undefined ? [] : [{ ...match, alert }]))
  if (alerts.length === 0) return job.series
  // Pruning may have removed the series of a backfill that a rollback started again, and its id may be in use.
  const known = (yield* readSeries(network)).find(
    (one) => one.id === job.series && one.monitor === monitor && one.endReason === "backfill_ended",
  )
  const { id: series } =
    known ?? (yield* addSeries(network, { monitor, revision, expectsKeys: false }, "backfill_ended"))
  const told = new Map(emissions.flatMap(({ members, sinks }) => members.map(({ match }) => [match.id, sinks])))
  // A key may fire while an alert of an earlier run is still open, if a list has changed. Then the id is its key.
  const keys = [...new Set(alerts.flatMap(({ alert }) => [alert.key, alert.id]))].map((key) => ({ series, key }))
  const newest = new Map((yield* newestStates(network, keys)).map((state) => [state.key, state]))
  const rows = new Map<string, KeyState>()
  const put = (state: KeyState) =>
    rows.set(JSON.stringify([state.key, state.cursor.primary, state.cursor.secondary]), state)
  for (const { id, alert, cursor, event, time } of alerts) {
    const state = { series, cursor, seen: cursor, since: null, opened: null, until: null }
    const open = [alert.key, alert.id].map((key) => newest.get(key)).find((one) => one?.firing?.alert.id === alert.id)
    let next: KeyState
    if (alert.status === "firing") {
      if (open !== undefined || !told.has(id)) continue
      const key = newest.get(alert.key)?.firing == null ? alert.key : alert.id
      next = { ...state, key, firing: { alert, event, time: time!, sinks: told.get(id)! } }
    } else if (open !== undefined) next = { ...state, key: open.key, firing: null }
    else continue
    const last = newest.get(next.key)
    if (last !== undefined) put({ ...last, until: cursor.primary })
    put(next)
    newest.set(next.key, next)
  }
  yield* storeStates(network, { matches: [], states: { put: [...rows.values()], remove: [], afterEnd: true } })
  return series
}

/** Stores a step, except for the emissions, which it returns. Null if the step is outdated or of another fork. */
export function* advanceBackfill(network: NetworkRow, step: BackfillStep): Queries<ReadonlyArray<Emission> | null> {
  const job = (yield* runningBackfills(network.id)).find(({ monitor }) => monitor === step.monitor)
  if (job?.run !== step.run || !(yield* isCurrent(job, step))) return null
  const { anchors, state, reason, to } = step
  const primaries = anchors.map(({ primary }) => primary)
  const hashes = anchors.map(({ hash }) => hash)
  yield* run(backfillStepSql.addHashes, network.id, primaries, hashes)
  // The rows before `next` may be pruned. Those from it on are kept, and show what is minted.
  const found = step.emissions.filter((members) => newestOf(members).primary >= job.next)
  const { emissions, firstWithheld } = yield* toEmissions(network, job, found)
  const noted =
    job.findings.problems.find((text) => text.startsWith(NOT_REPEATED)) ??
    (firstWithheld === undefined ? [] : `${NOT_REPEATED}, first in block ${firstWithheld}`)
  const findings = { ...step.findings, problems: [...new Set([noted, step.findings.problems].flat())] }
  const series = yield* trackAlerts(job, found.flat(), emissions)
  const matches = emissions.reduce((sum, { members }) => sum + members.length, job.matches)
  yield* updateReread({ ...job, state, reason, to, next: Math.max(job.next, step.next), matches, series, findings })
  return emissions
}
