/*
 * Keeps an upgrade from changing the tables under a server of an older release. Such a server would not notice. It would
 * keep its networks, and run them without the monitors that it does not understand.
 * Beside a server of b9a265bb, a dead letter on which both releases fail may also wait for an operator instead of being
 * sent again automatically.
 */
import { setTimeout } from "node:timers/promises"
import { Effect } from "effect"
import { formatTime } from "../../base/format.ts"
import { describeHolder, isGone } from "../holder.ts"
import { DatabaseUnusable } from "../open-error.ts"

const LOOK_EVERY_MS = 500

/** Something that a server leaves in the database and renews while it lives, such as a lease. */
export interface SignOfLife {
  /** What the server does, as a clause. It stays the same when the sign is renewed. */
  readonly text: string
  /** When the sign ends unless it is renewed, in ms since 1970 by the database's clock. */
  readonly until: number
}

export type LeaseRow = readonly [network: string, holder: string, until: number]

/** The query for the leases that have not ended. It runs on the tables of every release. `now` is an SQL expression in ms. */
export const currentLeases = (now: string): string =>
  `SELECT network, lease_owner, cast(lease_until AS double precision) FROM pipelines
    WHERE lease_owner IS NOT NULL AND lease_until > ${now} ORDER BY network`

/** The signs of life among leases. A process of this machine that has exited gives none. */
export const signsIn = (leases: ReadonlyArray<LeaseRow>): ReadonlyArray<SignOfLife> =>
  leases
    .filter(([, holder]) => !isGone(holder))
    .map(([network, holder, until]) => ({ text: `${describeHolder(holder)} runs the network "${network}"`, until }))

/**
 * Repeats an attempt to migrate until it finds no sign of an older server, and fails as soon as one is renewed. So a
 * server that has crashed with a lease of 15 s delays the upgrade by at most 15 s.
 *
 * @param attempt migrates if it finds no signs of life, and otherwise returns them and holds no lock
 */
export const withoutOlderServers = Effect.fnUntraced(function* <E, R>(
  database: string,
  attempt: Effect.Effect<ReadonlyArray<SignOfLife>, E, R>,
) {
  const first = yield* attempt
  if (first.length === 0) return
  const last = first.reduce((a, b) => (b.until > a.until ? b : a))
  yield* Effect.logInfo(
    `the upgrade of ${database} waits until ${formatTime(last.until)} to see whether an older server still runs: ${last.text}`,
  )
  const known = new Map(first.map(({ text, until }) => [text, until]))
  while (true) {
    // The other server lives in real time, whatever clock this program has.
    yield* Effect.promise((signal) => setTimeout(LOOK_EVERY_MS, undefined, { signal }))
    const signs = yield* attempt
    if (signs.length === 0) return
    const renewed = signs.find(({ text, until }) => until > (known.get(text) ?? 0))
    if (renewed === undefined) continue
    return yield* new DatabaseUnusable({
      database,
      reason: `its tables need an upgrade, but a server of an older release still uses them: ${renewed.text}`,
      advice:
        "Nothing was changed. Stop every server and program of the older release, including standbys, and then start this version again.",
    })
  }
})
