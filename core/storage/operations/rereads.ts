/*
 * A reread is a stored job that reads old blocks: the backfill of a monitor, or the recheck of a network. Only the newest
 * of each is kept.
 */
import type { EntityManager } from "@mikro-orm/core"
import { Struct } from "effect"
import { type Cursor, isAfter, nextOf } from "../../model/cursor.ts"
import type { PrimaryRange } from "../../model/ranges.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { RereadEntity } from "../entities/rereads.ts"
import { cursorOf, type Owner } from "../network-row.ts"
import { execute, select } from "../orm.ts"
import { type Database, type Queries, type Read, run, type Write } from "../queries.ts"
import { amongJson, sql } from "../sql.ts"
import type { MatchPlace } from "./lookups.ts"
import { type MissedBlocks, readMissedBlocks } from "./missed-blocks.ts"
import { type PrunedHistory, readPrunedHistory } from "./pruned-ranges.ts"
import { type MatchForSink, NOTHING_WITHHELD, type Withheld } from "./withheld-matches.ts"

export interface RereadId {
  readonly network: string
  /** The monitor of a backfill. It is empty for a recheck, which concerns all monitors. */
  readonly monitor: string
}

export interface UnreadRange extends PrimaryRange {
  /** Set if it concerns only one monitor of a recheck. */
  readonly monitor?: string
  readonly reason: string
}

export interface RereadFindings {
  /** Primaries that could not be read, so that matches may be missing. */
  readonly skipped: ReadonlyArray<UnreadRange>
  /** Other reasons why matches may be missing, such as a predicate that failed. */
  readonly problems: ReadonlyArray<string>
  /** Why the backfill or recheck does not advance. */
  readonly waitingFor: string | null
}

/** What a recheck decides in its first step, when nothing more can be pruned. */
export interface RecheckPlan {
  /** Where the journal began. */
  readonly journalFrom: number
  /** The enabled monitors, each with the first primary that is read for it; null if none is. */
  readonly monitors: ReadonlyArray<{ readonly id: string; readonly checkedFrom: number | null }>
}

/** A recheck that reads cheaply, beside the network. */
export interface SpareRecheck {
  readonly monitors: ReadonlyArray<string>
  /** The calls that were spent on its blocks, also by earlier rechecks. */
  readonly calls: number
}

export interface RecheckState {
  /** Identifies the request, so that a repeated one can wait for the same job. */
  readonly request: string
  readonly plan: RecheckPlan | null
  /** Whether the source discovered records, such as contracts of a factory, that its run did not know. */
  readonly hasNewRecords: boolean
  readonly spare?: SpareRecheck | undefined
  /** Set if this recheck has started by itself: the last recheck that an operator asked for, whose row it has taken. */
  readonly lastAsked?: Recheck | null
}

export interface BackfillRequest {
  /** The last primary, if the operator gave one. */
  readonly to: number | null
  /** Where the network was; null if it had not started. */
  readonly position: Cursor | null
  readonly sendUnknown: boolean
  readonly sendMatches?: ReadonlyArray<string>
  /** Set if the backfill first repeats what its sinks have already got. */
  readonly again?: true
  /** Set if a match from before the network's start goes only to the sinks that have had it. */
  readonly onlyRepeatsBeforeStart?: true
  /** The times of the first and the last primary, if the range was given as a period. */
  readonly times?: { readonly fromTime: number | null; readonly toTime: number | null }
  /** The other monitors that their seeds or program no longer defined. */
  readonly leftOver?: ReadonlyArray<string>
  /** Set if actions lack matches of its range that it cannot give them. */
  readonly lacked?: LackedHistory
}

/** The first and last block of matches that went to a monitor's actions before `actions` were added to it. */
export interface LackedHistory {
  readonly actions: ReadonlyArray<string>
  readonly from: number
  readonly to: number
}

/** How far a backfill with `again` has repeated what its sinks had got. */
export interface RepeatProgress {
  readonly stage: "retractions" | "matches" | "done"
  /** The last stored life that this stage has passed. */
  readonly after: MatchPlace
  /** How many retractions it has repeated. One counts once for each sink. */
  readonly retractions: number
  /** What it has sent for the first time after the repeats: the first few deliveries, their total, and the last primary. */
  readonly firstSent?: { readonly listed: ReadonlyArray<MatchForSink>; readonly count: number; readonly to: number }
}

export interface NewReread extends RereadId {
  /** The `matchRevision` of a backfill's monitor. */
  readonly revision: string
  /** The sinks of a backfill. */
  readonly sinks: ReadonlyArray<string>
  /** The first primary that the backfill or recheck reads. */
  readonly from: number
  /** The cursor at which the backfill or recheck ends. For a backfill, it is null until the first step. */
  readonly to: Cursor | null
  readonly recheck: RecheckState | null
  /**
   * What a backfill was asked for. A recheck has none. Nor has a backfill from before 0.4.0, which ends at its
   * monitor's `effectiveFrom`.
   */
  readonly request?: BackfillRequest
}

interface StoredReread extends NewReread {
  /**
   * The number of the job's run. It rises when the job is replaced, or a rollback reaches it. What an earlier run has
   * read is refused.
   */
  readonly run: number
  readonly state: "running" | "done" | "cancelled" | "failed"
  /** Why it failed. For a backfill that is done: why it could not read its blocks again. */
  readonly reason: string | null
  /** The next primary to read. All matches before it are committed. */
  readonly next: number
  readonly matches: number
  /** The series that holds the alerts that a backfill has opened. */
  readonly series: number | null
  readonly findings: RereadFindings
  readonly withheld: Withheld
  /** Set once a backfill with `again` has begun. It shares the column `findings`. */
  readonly repeats?: RepeatProgress | undefined
  /** The sinks of the backfills that it has replaced. */
  readonly earlierSinks: ReadonlyArray<string>
}

export interface Backfill extends StoredReread {
  readonly recheck: null
}

export interface Recheck extends StoredReread {
  readonly to: Cursor
  readonly recheck: RecheckState
}

export type Reread = Backfill | Recheck

export interface RereadOperations {
  readonly rereads: (networks: ReadonlyArray<string>) => Read<ReadonlyArray<Reread>>
  /** Stores the progress of a recheck. Returns false if it was cancelled, replaced or rolled back. */
  readonly advanceRecheck: (owner: Owner, recheck: Recheck) => Write<boolean>
  readonly prunedHistory: (network: string, monitor: string) => Read<PrunedHistory>
  readonly missedBlocks: (monitor: string) => Read<MissedBlocks>
}

const NO_FINDINGS: RereadFindings = { skipped: [], problems: [], waitingFor: null }

const parseFindings = (text: string): Pick<Reread, "findings" | "repeats"> => {
  const { repeats, ...findings } = JSON.parse(text)
  return { findings, ...(repeats !== undefined && { repeats }) }
}

const REREAD = rowOf(columnsOf(RereadEntity)).map((row): Reread => ({
  ...Struct.pick(row, ["network", "monitor", "revision", "run", "reason", "matches", "series"]),
  state: row.state as Reread["state"],
  from: row.fromPrimary,
  next: row.nextPrimary,
  to: cursorOf(row.toPrimary, row.toSecondary),
  sinks: JSON.parse(row.sinks),
  ...parseFindings(row.findings),
  recheck: row.recheck && JSON.parse(row.recheck),
  earlierSinks: JSON.parse(row.earlierSinks),
  withheld: row.withheld === null ? NOTHING_WITHHELD : JSON.parse(row.withheld),
  ...(row.request !== null && { request: JSON.parse(row.request) }),
}))

export const rereadSql = {
  rereads: sql`SELECT ${REREAD} FROM rereads WHERE network ${amongJson("$1")}`,
  updateReread: sql`UPDATE rereads SET run = $3, state = $4, reason = $5, next_primary = $6, to_primary = $7,
    to_secondary = $8, matches = $9, series = $10, findings = $11, recheck = $12, withheld = $13
    WHERE network = $1 AND monitor = $2`,
}

export const readRereads = (...networks: ReadonlyArray<string>): Queries<ReadonlyArray<Reread>> =>
  REREAD.all(rereadSql.rereads, JSON.stringify(networks))

export function* runningRereads(network: string): Queries<ReadonlyArray<Reread>> {
  return (yield* readRereads(network)).filter(({ state }) => state === "running")
}

export function* runningBackfills(network: string): Queries<ReadonlyArray<Backfill>> {
  return (yield* runningRereads(network)).filter((job) => job.recheck === null)
}

export function* updateReread({ network, monitor, to, findings, repeats, recheck, ...job }: Reread): Queries<void> {
  const progress = [job.run, job.state, job.reason, job.next, to?.primary ?? null, to?.secondary ?? null, job.matches]
  const texts = [
    JSON.stringify({ ...findings, repeats }),
    recheck && JSON.stringify(recheck),
    JSON.stringify(job.withheld),
  ]
  yield* run(rereadSql.updateReread, network, monitor, ...progress, job.series, ...texts)
}

/**
 * The primary back to which a running recheck extends the journal: where that began, or the next block that it has yet
 * to read.
 */
export const heldFrom = ({ recheck, next }: Pick<Reread, "recheck" | "next">): number =>
  recheck === null ? Infinity : Math.min(next, recheck.plan?.journalFrom ?? 0)

/**
 * Notes the blocks after `from` as skipped in a running recheck. A rollback retracts what it has found there, and the
 * network may miss that again.
 */
export function* rollBackRecheck(network: string, from: Cursor): Queries<void> {
  const job = (yield* runningRereads(network)).find((one) => one.recheck !== null)
  if (job === undefined || !isAfter(job.to, from)) return
  const reason = "retracted after they were checked; recheck them once the network has read them again"
  const undone = { from: Math.max(job.from, nextOf(from)), to: job.next - 1, reason }
  const skipped = undone.from > undone.to ? job.findings.skipped : [...job.findings.skipped, undone]
  yield* updateReread({ ...job, run: job.run + 1, findings: { ...job.findings, skipped } })
}

export const rereadOperations = ({ read, write }: Database): RereadOperations => ({
  rereads: (networks) => read("rereads", () => readRereads(...networks)),
  advanceRecheck: (owner, job) =>
    write("advanceRecheck", owner, function* ({ id }) {
      const isCurrent = (yield* runningRereads(id)).some((one) => one.recheck !== null && one.run === job.run)
      if (isCurrent) yield* updateReread(job)
      return isCurrent
    }),
  prunedHistory: (...input) => read("prunedHistory", () => readPrunedHistory(...input)),
  missedBlocks: (monitor) => read("missedBlocks", () => readMissedBlocks(monitor)),
})

// The following run within a change of resources, which any server may make.

const OF_JOB = "network = ? AND monitor = ?"

const OF_MONITOR = "network = (SELECT network FROM monitors WHERE id = ?) AND monitor = ?"

export const startReread = async (em: EntityManager, job: NewReread, now: number): Promise<void> => {
  const { network, monitor, revision, sinks, from, to, recheck, request } = job
  const [last] = await select(em, `SELECT run, sinks, earlier_sinks FROM rereads WHERE ${OF_JOB}`, network, monitor)
  await execute(em, `DELETE FROM rereads WHERE ${OF_JOB}`, network, monitor)
  const earlier = last === undefined ? [] : [last["earlier_sinks"], last["sinks"]].flatMap((list) => JSON.parse(list))
  // The time tells it from the backfill of a deleted monitor, which an owner may still be reading.
  const run = Math.max(Math.floor(now), Number(last?.["run"] ?? 0) + 1)
  await execute(
    em,
    `INSERT INTO rereads (network, monitor, revision, sinks, from_primary, run, state, next_primary,
      to_primary, to_secondary, matches, findings, recheck, earlier_sinks, request)
      VALUES (?, ?, ?, ?, ?, ?, 'running', ?, ?, ?, 0, ?, ?, ?, ?)`,
    network,
    monitor,
    revision,
    JSON.stringify(sinks),
    from,
    run,
    from,
    to?.primary ?? null,
    to?.secondary ?? null,
    JSON.stringify(NO_FINDINGS),
    recheck && JSON.stringify(recheck),
    JSON.stringify([...new Set(earlier)]),
    request === undefined ? null : JSON.stringify(request),
  )
}

export const cancelReread = (em: EntityManager, { network, monitor }: RereadId): Promise<unknown> =>
  execute(em, `UPDATE rereads SET state = 'cancelled' WHERE ${OF_JOB} AND state = 'running'`, network, monitor)

export const removeBackfill = (em: EntityManager, monitor: string): Promise<unknown> =>
  execute(em, `DELETE FROM rereads WHERE ${OF_MONITOR}`, monitor, monitor)

/** Fails a monitor's running backfill. One that is done only keeps the reason. */
export const endBackfill = (em: EntityManager, monitor: string, reason: string): Promise<unknown> =>
  execute(
    em,
    `UPDATE rereads SET state = CASE state WHEN 'running' THEN 'failed' ELSE state END, reason = coalesce(reason, ?)
      WHERE ${OF_MONITOR} AND state IN ('running', 'done')`,
    reason,
    monitor,
    monitor,
  )

export const endBackfillsOfSink = async (em: EntityManager, sink: string): Promise<void> => {
  for (const { monitor, sinks } of await select(em, "SELECT monitor, sinks FROM rereads")) {
    if (JSON.parse(sinks).includes(sink)) await endBackfill(em, monitor, `its sink "${sink}" was deleted`)
  }
}
