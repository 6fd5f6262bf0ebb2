import { type Emission, newestOf } from "../../rules/gates/emission.ts"
import { compareCursors, type Cursor, isAfter, maxCursor } from "../../model/cursor.ts"
import type { Anchor } from "../../plugin/contract/source.ts"
import { cursorOf, type NetworkRow } from "../network-row.ts"
import { all, type Queries, run, type Writes } from "../queries.ts"
import { anyOf, insertedRows, sql } from "../sql.ts"
import { addSeries, newestStates, readSeries, storeStates } from "./alerts.ts"
import type { KeyState } from "../../rules/gates/alert-state.ts"
import { addressMatches, type BackfilledMatch } from "./backfill-recipients.ts"
import { repeatPage } from "./backfill-repeats.ts"
import type { DeliveryRow } from "./deliveries.ts"
import { noteBackfilled } from "./missed-blocks.ts"
import { type Backfill, type RepeatProgress, type RereadFindings, runningBackfills, updateReread } from "./rereads.ts"
import { addWithheld, type MatchForSink } from "./withheld-matches.ts"

/** What a backfill stores in one transaction. Storing it again doubles nothing. */
export interface BackfillStep extends Pick<Backfill, "monitor" | "run" | "next" | "reason"> {
  readonly state: Exclude<Backfill["state"], "cancelled">
  /** The `effectiveFrom` that the run was started for. */
  readonly effectiveFrom: Cursor
  /** Where the backfill ends. */
  readonly to: Cursor
  /** The members of each emission, in order. */
  readonly emissions: ReadonlyArray<ReadonlyArray<BackfilledMatch>>
  /** The hashes of what it has read within the journal. They must agree with the stored ones, and are stored too. */
  readonly anchors: ReadonlyArray<Anchor>
  readonly findings: RereadFindings
  /** In place of emissions, for a backfill with `again`: repeats the deliveries of so many further stored lives. */
  readonly repeat?: number
}

/** What a step sends: matches that the caller must store, and repeated retractions that are stored. */
export interface BackfillSends {
  readonly emissions: ReadonlyArray<Emission>
  readonly retractions: ReadonlyArray<DeliveryRow>
}

export const backfillStepSql = {
  effectiveOf: sql`SELECT effective_primary, effective_secondary FROM monitors WHERE id = $1 AND match_revision = $2`,
  hashesAt: sql`SELECT primary_pos, hash FROM anchors WHERE network = $1 AND primary_pos ${anyOf("$2")}`,
  addHashes: sql`INSERT INTO anchors (network, primary_pos, hash) ${insertedRows("bigint", "text")} ON CONFLICT DO NOTHING`,
}

function* isCurrent({ network, monitor, revision }: Backfill, { anchors, ...step }: BackfillStep): Queries<boolean> {
  const [row] = yield* all<[number | null, number | null]>(backfillStepSql.effectiveOf, monitor, revision)
  const effectiveFrom = row === undefined ? null : cursorOf(...row)
  if (effectiveFrom === null || compareCursors(effectiveFrom, step.effectiveFrom) !== 0) return false
  const primaries = anchors.map(({ primary }) => primary)
  const stored = new Map(yield* all<[number, string]>(backfillStepSql.hashesAt, network, primaries))
  return anchors.every(({ primary, hash }) => (stored.get(primary) ?? hash) === hash)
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

const countMatches = (emissions: ReadonlyArray<Emission>): number =>
  emissions.reduce((sum, { members }) => sum + members.length, 0)

const MAX_FIRST_SENT = 20

const addFirstSent = (progress: RepeatProgress, added: ReadonlyArray<MatchForSink>): RepeatProgress => {
  const { listed = [], count = 0, to = 0 } = progress.firstSent ?? {}
  const first = [...listed, ...added].slice(0, MAX_FIRST_SENT)
  return { ...progress, firstSent: { listed: first, count: count + added.length, to: added.at(-1)?.block ?? to } }
}

/** Stores a step, except for the emissions, which it returns. Null if the step is outdated or of another fork. */
export function* advanceBackfill(network: NetworkRow, step: BackfillStep, now: number): Writes<BackfillSends | null> {
  const job = (yield* runningBackfills(network.id)).find(({ monitor }) => monitor === step.monitor)
  if (job?.run !== step.run || !(yield* isCurrent(job, step))) return null
  const { anchors, state, reason, to, findings } = step
  // A rollback came before its first step. The network would skip what it stored there.
  if (job.to === null && isAfter(to, maxCursor(network.committed ?? to, step.effectiveFrom))) return null
  if (step.repeat !== undefined) {
    const { progress, emissions, retractions, ...page } = yield* repeatPage(job, to, step.repeat, now)
    const matches = job.matches + countMatches(emissions)
    const withheld = addWithheld(job.withheld, page.withheld)
    yield* updateReread({ ...job, to, matches, findings, withheld, repeats: progress })
    return { emissions, retractions }
  }
  const primaries = anchors.map(({ primary }) => primary)
  const hashes = anchors.map(({ hash }) => hash)
  yield* run(backfillStepSql.addHashes, network.id, primaries, hashes)
  // The rows before `next` may be pruned. Those from it on are kept, and show what is committed.
  const found = step.emissions.filter((members) => newestOf(members).primary >= job.next)
  const { emissions, withheld: unsent, firstSent } = yield* addressMatches(network, job, found)
  // An alert whose resolution is withheld stays open, so that the end of the backfill resolves it.
  const told = found
    .flat()
    .filter(({ id, alert }) => alert?.status !== "resolved" || !unsent.some((one) => one.id === id))
  const series = yield* trackAlerts(job, told, emissions)
  const withheld = addWithheld(job.withheld, unsent)
  const next = Math.max(job.next, step.next)
  const matches = job.matches + countMatches(emissions)
  const repeats = job.repeats && addFirstSent(job.repeats, firstSent)
  yield* updateReread({ ...job, state, reason, to, next, matches, series, findings, withheld, repeats })
  if (state === "done" && findings.skipped.length === 0)
    yield* noteBackfilled(job.monitor, { from: job.from, to: to.primary })
  return { emissions, retractions: [] }
}
