/* Treats a database that has lost commits like a restored backup. */
import { isAfter, maxCursor } from "../../model/cursor.ts"
import { cancelAutoReplays, markRestored, setCounter, startGeneration } from "../backup/new-generation.ts"
import { SEQUENCES } from "../backup/tables.ts"
import { type Counter, firstNumber } from "../generation.ts"
import { NETWORK } from "../network-columns.ts"
import { NetworkRow } from "../network-row.ts"
import { putAuditRow } from "../operations/audit.ts"
import { beginHold, holdSql } from "../operations/holds.ts"
import { networkSql } from "../operations/networks.ts"
import { LOGGED_VERSIONS, RESOURCES } from "../operations/resources.ts"
import { rollbackSql } from "../operations/rollback.ts"
import { all, type Queries, run } from "../queries.ts"
import { sql } from "../sql.ts"
import type { Loss } from "./commit-stamps.ts"

/** Rows of `counters`, in ms: from when changes may be lost, and when the fault about that ends. */
const LOST_SINCE = "commits lost since"
const SHOWN_UNTIL = "commits lost shown until"

/**
 * How long lost commits stay a fault. It is a fixed time, because nothing shows whether an operator has repeated the
 * lost changes.
 */
const SHOWN_MS = 86_400_000

/**
 * The time in ms that the holder of a lease gets after lost commits to notice that it must stop sending. The renewal of
 * its lease may be lost too.
 */
const LEASE_GRACE_MS = 15_000

const shownLoss = (counters: ReadonlyArray<Counter>, now: number) => {
  const values = new Map(counters)
  const until = values.get(SHOWN_UNTIL) ?? 0
  return now < until ? { since: values.get(LOST_SINCE)!, until } : null
}

const timeOf = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, "")

/** The detail of the fault, or null if there is none now. */
export const describeLoss = (counters: ReadonlyArray<Counter>, now: number): string | null => {
  const loss = shownLoss(counters, now)
  if (loss === null) return null
  const since = loss.since === 0 ? "an unknown time" : timeOf(loss.since)
  return `changes of definitions and lists since ${since} may be lost. This fault ends at ${timeOf(loss.until)}`
}

function* rewind({ network, from }: Loss["rewinds"][number]): Queries<void> {
  const [row] = yield* NETWORK.all(networkSql.pipeline, network)
  const progress = row && new NetworkRow(network, row).progress
  if (!progress?.committed || !isAfter(progress.committed, from)) return
  const { primary, secondary } = maxCursor(from, progress.start ?? from)
  yield* run(rollbackSql.putInvalidation, network, primary, secondary, "the database has lost commits")
}

/**
 * Starts a new generation after a loss, and rewinds the networks that must read again. Call it in a transaction, while
 * nobody else writes.
 */
export function* recoverFrom(loss: Loss, counters: ReadonlyArray<Counter>, generation: number, now: number) {
  for (const one of loss.rewinds) yield* rewind(one)
  const networks = (yield* all<[string]>(sql`SELECT id FROM networks`)).flat()
  yield* startGeneration(generation, networks)
  for (const network of networks) {
    yield* markRestored(network)
    yield* cancelAutoReplays(network)
  }
  for (const sequence of SEQUENCES) yield* all(sql`SELECT setval(${sequence}, $1)`, firstNumber(generation))
  yield* run(
    sql`UPDATE pipelines SET lease_until = greatest(lease_until, extract(epoch FROM clock_timestamp()) * 1000 + $1)
      WHERE lease_owner IS NOT NULL`,
    LEASE_GRACE_MS,
  )
  // Refuses every change that was checked against the lost definitions, and makes all processes read the stored ones.
  yield* run(sql`DELETE FROM resource_changes`)
  const version = new Map(counters).get(RESOURCES)!
  const log = sql`INSERT INTO resource_changes (slot, version, stamp, ids) VALUES ($1, $2, $3, '{}')`
  yield* run(log, version % LOGGED_VERSIONS, version, crypto.randomUUID())

  yield* beginHold("commits_lost", now, loss.since === 0 ? null : loss.since)
  yield* run(holdSql.resetHeldNetworks)

  const since = Math.min(loss.since, shownLoss(counters, now)?.since ?? Infinity)
  yield* setCounter(LOST_SINCE, since)
  yield* setCounter(SHOWN_UNTIL, now + SHOWN_MS)
  const after = { newGeneration: true, lostSince: loss.since === 0 ? null : timeOf(loss.since) }
  yield* putAuditRow({
    id: crypto.randomUUID(),
    time: now,
    actor: "the server",
    operation: "restore",
    kind: null,
    resource: null,
    details: JSON.stringify({ arguments: {}, before: null, after }),
    outcome: "SUCCEEDED",
    code: null,
    noEffect: false,
  })
}
