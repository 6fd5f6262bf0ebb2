/*
 * Keeps an upgrade from changing the tables under a server of an older release. Such a server would not notice. It would
 * keep its networks, run them without the monitors that it does not understand, and misread the deliveries of its actions.
 *
 * It sees any process that runs a network or has an action, and on PostgreSQL also standbys. It cannot see a frozen process,
 * or one that only emits events or serves the API. After a crash on another machine, it waits until the signs have expired.
 */
import { setTimeout } from "node:timers/promises"
import { Effect } from "effect"
import { formatTime } from "../../base/format.ts"
import { describeHolder, isGone } from "../holder.ts"
import { PROCESS_ROWS } from "../operations/subscribers.ts"

const LOOK_EVERY_MS = 500

/** Every release renews its announcement within 30 s. One that stays the same for this long has no process any more. */
const ANNOUNCEMENT_SILENCE_MS = 45_000

/** Something that a server leaves in the database and renews while it lives, such as a lease. */
export interface SignOfLife {
  /** What the server does, as a clause. It stays the same when the sign is renewed. */
  readonly text: string
  /** When the sign ends unless it is renewed, in ms since 1970 by the database's clock. */
  readonly until: number
  /** How long to wait for a renewal, for a sign that outlasts its server by far. By default, the wait ends at `until`. */
  readonly silenceMs?: number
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

/** A row of `blockwatcher_known_actions`. PostgreSQL's driver returns the time as text. */
export type KnownActionRow = readonly [action: string, type: string, until: number | string]

/** The migration that creates the table of announcements in the runtime's database. */
export const FIRST_WITH_ANNOUNCEMENTS = "0007-rules"

/** The query for what processes with actions have announced. It runs on the tables of every release that has that table. */
export const ANNOUNCEMENTS = "SELECT action, type, known_until FROM blockwatcher_known_actions ORDER BY action, type"

/**
 * The signs of life among announcements, which show a process that runs actions and no network. A process that has
 * stopped in order, or has exited on this machine, gives none.
 */
export const signsInAnnouncements = (rows: ReadonlyArray<KnownActionRow>): ReadonlyArray<SignOfLife> => {
  const ofKind = (kind: string) => rows.filter(([action]) => action === kind)
  const stopped = new Set(ofKind(PROCESS_ROWS.stopped).map(([, holder]) => holder))
  const processes = ofKind(PROCESS_ROWS.lease).map(([, holder, until]) => ({ holder, until: Number(until) }))
  const ofProcesses = processes
    .filter(({ holder }) => !stopped.has(holder) && !isGone(holder))
    .map(({ holder, until }) => ({ text: `${describeHolder(holder)} runs actions`, until }))
  // Releases up to 0.9.0 renew only the rows of their actions, whose names have no space. Later releases give those rows
  // the same time as the row of their process.
  const lastOfProcesses = Math.max(0, ...processes.map(({ until }) => until))
  const later = rows.filter(([action, , until]) => !action.includes(" ") && Number(until) > lastOfProcesses)
  const ofNames = Array.from(
    Map.groupBy(later, ([action]) => action),
    ([action, own]) => ({
      text: `a process runs the action "${action}"`,
      until: Math.max(...own.map(([, , until]) => Number(until))),
    }),
  )
  return [...ofProcesses, ...ofNames]
    .filter(({ until }) => until + ANNOUNCEMENT_SILENCE_MS > Date.now())
    .map((sign) => ({ ...sign, silenceMs: ANNOUNCEMENT_SILENCE_MS }))
}

/** Whether a sign still keeps the tables from being migrated. */
export type IsAlive = (sign: SignOfLife) => boolean

/** The result of an attempt to migrate. It has migrated if it found no signs. */
export interface Attempted {
  readonly signs: ReadonlyArray<SignOfLife>
}

/** Why an upgrade is refused, for the error of a database or an event store. */
export const refusalFor = ({ text }: SignOfLife) => ({
  reason: `its tables need an upgrade, but a server of an older release still uses them: ${text}`,
  advice:
    "Nothing was changed in it. Stop every server and program of the older release, including standbys, and then start this version again.",
})

/**
 * Repeats an attempt to migrate until it finds no sign of an older server, and fails as soon as one is renewed. So a
 * server that has crashed with a lease of 15 s delays the upgrade by at most 15 s.
 *
 * @param attempt migrates if it finds no signs of life that pass `isAlive`, and otherwise returns them as `signs` and holds no lock
 * @param refuse makes the error for a sign that was renewed
 */
export const withoutOlderServers = Effect.fnUntraced(function* <A extends Attempted, E, R, Refusal>(
  database: string,
  attempt: (isAlive: IsAlive) => Effect.Effect<A, E, R>,
  refuse: (renewed: SignOfLife) => Refusal,
) {
  const first = yield* attempt(() => true)
  if (first.signs.length === 0) return first
  // The other server lives in real time, whatever clock this program has.
  const since = Date.now()
  const endOf = ({ until, silenceMs }: SignOfLife) => (silenceMs === undefined ? until : since + silenceMs)
  const last = first.signs.reduce((a, b) => (endOf(b) > endOf(a) ? b : a))
  yield* Effect.logInfo(
    `the upgrade of ${database} waits until ${formatTime(endOf(last))} to see whether an older server still runs: ${last.text}`,
  )
  const known = new Map(first.signs.map(({ text, until }) => [text, until]))
  const isRenewed = ({ text, until }: SignOfLife) => until > (known.get(text) ?? 0)
  const isAlive: IsAlive = (sign) => sign.silenceMs === undefined || isRenewed(sign) || Date.now() < endOf(sign)
  while (true) {
    yield* Effect.promise((signal) => setTimeout(LOOK_EVERY_MS, undefined, { signal }))
    const next = yield* attempt(isAlive)
    if (next.signs.length === 0) return next
    const renewed = next.signs.find(isRenewed)
    if (renewed !== undefined) return yield* Effect.fail(refuse(renewed))
  }
})
