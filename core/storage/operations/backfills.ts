import type { EntityManager } from "@mikro-orm/core"
import { type Cursor, isAfter, minCursor, nextOf } from "../../model/cursor.ts"
import { cursorOf } from "../network-row.ts"
import { execute, select } from "../orm.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { amongJson, sql } from "../sql.ts"
import { type PrimaryRange, prunedWithin } from "./pruned-ranges.ts"

export interface NewBackfill {
  readonly network: string
  readonly monitor: string
  /** The monitor's `matchRevision`. */
  readonly revision: string
  readonly sinks: ReadonlyArray<string>
  /** The first primary. */
  readonly from: number
}

export interface UnreadRange extends PrimaryRange {
  readonly reason: string
}

export interface BackfillFindings {
  /** Primaries that could not be read, so that matches may be missing. */
  readonly skipped: ReadonlyArray<UnreadRange>
  /** Other reasons why matches may be missing, such as a predicate that failed. */
  readonly problems: ReadonlyArray<string>
  /** Why it does not advance. */
  readonly waitingFor: string | null
}

/** The newest backfill of a monitor. */
export interface Backfill extends NewBackfill {
  /** Rises when the backfill is replaced or rolled back. What an earlier run has read is refused. */
  readonly run: number
  readonly state: "running" | "done" | "cancelled" | "failed"
  /** Why it failed. For one that is done: why it could not read its blocks again. */
  readonly reason: string | null
  /** All matches before this primary are minted. */
  readonly next: number
  /** The monitor's `effectiveFrom`, where it ends; null until its first step. */
  readonly to: Cursor | null
  readonly matches: number
  /** Holds the alerts that it has opened. */
  readonly series: number | null
  readonly findings: BackfillFindings
}

export interface BackfillOperations {
  readonly backfills: (networks: ReadonlyArray<string>) => Read<ReadonlyArray<Backfill>>
  /** The part of a range in which a monitor's deliveries or feed items may be pruned; null if none are. */
  readonly prunedWithin: (network: string, monitor: string, range: PrimaryRange) => Read<PrimaryRange | null>
}

const NO_FINDINGS: BackfillFindings = { skipped: [], problems: [], waitingFor: null }

export const backfillSql = {
  backfills: sql`SELECT network, monitor, revision, sinks, from_primary, run, state, reason, next_primary,
    to_primary, to_secondary, matches, series, findings FROM backfills WHERE network ${amongJson("$1")}`,
  updateBackfill: sql`UPDATE backfills SET run = $3, state = $4, reason = $5, next_primary = $6, to_primary = $7,
    to_secondary = $8, matches = $9, series = $10, findings = $11 WHERE network = $1 AND monitor = $2`,
}

type BackfillTuple = readonly [
  network: string,
  monitor: string,
  revision: string,
  sinks: string,
  from: number,
  run: number,
  state: Backfill["state"],
  reason: string | null,
  next: number,
  toPrimary: number | null,
  toSecondary: number | null,
  matches: number,
  series: number | null,
  findings: string,
]

const decode = (tuple: BackfillTuple): Backfill => {
  const [network, monitor, revision, sinks, from, run, state, reason, next, primary, secondary, ...rest] = tuple
  const [matches, series, findings] = rest
  const progress = { run, state, reason, next, to: cursorOf(primary, secondary), matches, series }
  return { network, monitor, revision, sinks: JSON.parse(sinks), from, ...progress, findings: JSON.parse(findings) }
}

export function* readBackfills(...networks: ReadonlyArray<string>): Queries<ReadonlyArray<Backfill>> {
  return (yield* all<BackfillTuple>(backfillSql.backfills, JSON.stringify(networks))).map(decode)
}

export function* runningBackfills(network: string): Queries<ReadonlyArray<Backfill>> {
  return (yield* readBackfills(network)).filter(({ state }) => state === "running")
}

export function* updateBackfill({ network, monitor, to, ...job }: Backfill): Queries<void> {
  const progress = [job.run, job.state, job.reason, job.next, to?.primary ?? null, to?.secondary ?? null, job.matches]
  yield* run(backfillSql.updateBackfill, network, monitor, ...progress, job.series, JSON.stringify(job.findings))
}

/**
 * Moves the backfills back whose range a rollback reaches. The network reads what is after `target` itself. What is
 * between `from` and `target` is before its start, so even a backfill that was done reads that again.
 */
export function* rollBackBackfills(network: string, from: Cursor, target: Cursor): Queries<void> {
  for (const job of yield* readBackfills(network)) {
    if (job.to === null || !isAfter(job.to, from)) continue
    const to = minCursor(job.to, target)
    const next = Math.min(job.next, Math.max(job.from, nextOf(from)))
    const moved = { ...job, run: job.run + 1, next, to }
    if (job.state !== "done" || next > to.primary) yield* updateBackfill(moved)
    else if (job.reason === null) yield* updateBackfill({ ...moved, state: "running" })
    else {
      const reason = `a rollback undid it from block ${next} on, after ${job.reason}; start another one there`
      yield* updateBackfill({ ...moved, state: "failed", reason })
    }
  }
}

export const backfillOperations = ({ read }: Database): BackfillOperations => ({
  backfills: (networks) => read("backfills", () => readBackfills(...networks)),
  prunedWithin: (...input) => read("prunedWithin", () => prunedWithin(...input)),
})

// The following run within a change of resources, which any server may make.

const OF_MONITOR = "network = (SELECT network FROM monitors WHERE id = ?) AND monitor = ?"

export const removeBackfill = (em: EntityManager, monitor: string): Promise<unknown> =>
  execute(em, `DELETE FROM backfills WHERE ${OF_MONITOR}`, monitor, monitor)

export const startBackfill = async (em: EntityManager, job: NewBackfill, now: number): Promise<void> => {
  const { network, monitor, revision, sinks, from } = job
  const [last] = await select(em, `SELECT run FROM backfills WHERE ${OF_MONITOR}`, monitor, monitor)
  await removeBackfill(em, monitor)
  // The time tells it from the backfill of a deleted monitor, which an owner may still be reading.
  const run = Math.max(Math.floor(now), Number(last?.["run"] ?? 0) + 1)
  await execute(
    em,
    `INSERT INTO backfills (network, monitor, revision, sinks, from_primary, run, state, next_primary, matches, findings)
      VALUES (?, ?, ?, ?, ?, ?, 'running', ?, 0, ?)`,
    network,
    monitor,
    revision,
    JSON.stringify(sinks),
    from,
    run,
    from,
    JSON.stringify(NO_FINDINGS),
  )
}

/** Ends a monitor's running backfill: as failed with a reason, and otherwise as cancelled. One that is done only keeps the reason. */
export const endBackfill = (em: EntityManager, monitor: string, reason: string | null): Promise<unknown> =>
  execute(
    em,
    `UPDATE backfills SET state = CASE state WHEN 'running' THEN ? ELSE state END, reason = coalesce(reason, ?)
      WHERE ${OF_MONITOR} AND state IN ('running', 'done')`,
    reason === null ? "cancelled" : "failed",
    reason,
    monitor,
    monitor,
  )

export const endBackfillsOfSink = async (em: EntityManager, sink: string): Promise<void> => {
  for (const { monitor, sinks } of await select(em, "SELECT monitor, sinks FROM backfills")) {
    if (JSON.parse(sinks).includes(sink)) await endBackfill(em, monitor, `its sink "${sink}" was deleted`)
  }
}
