import {
  ANNOUNCEMENTS,
  currentLeases,
  FIRST_WITH_ANNOUNCEMENTS,
  type KnownActionRow,
  type LeaseRow,
  type SignOfLife,
  signsIn,
  signsInAnnouncements,
} from "../migrations/older-servers.ts"
import { rowsAsLogin } from "./as-login.ts"
import type { NativeClient, NativeResult } from "./native.ts"
import { MARKED_SESSIONS, SERVER_SESSIONS } from "./schema.ts"

const NOW_MS = "extract(epoch FROM clock_timestamp()) * 1000"

/**
 * How long a listening session counts as alive after its last statement. Every release checks that connection after
 * three seconds.
 */
const QUIET_MS = 6_000

/**
 * The sessions on which servers listen for notifications, which also shows a standby that has no lease. They are told by
 * their last statement from the sessions of a backup, and of servers that are starting too. The session of a machine that
 * has crashed can stay open for hours, so only one that was used lately counts. The statements of another login are hidden,
 * so each of its sessions counts that a server has marked.
 */
const listenersAmong = (pids: ReadonlyArray<number>) => `SELECT pid, until FROM (
    SELECT pid, (extract(epoch FROM coalesce(state_change, clock_timestamp())) * 1000 + ${QUIET_MS})::double precision AS until
    FROM pg_stat_activity WHERE pid = ANY('{${pids.join()}}')
      AND (query = 'SELECT 1' OR query LIKE 'LISTEN blockwatcher%' OR (state IS NULL AND pid IN (${MARKED_SESSIONS})))) AS sessions
  WHERE until > ${NOW_MS}`

/** What shows that servers use this database, which has had the migrations `executed`. */
export const signsOfLife = async (
  client: NativeClient,
  executed: ReadonlyArray<string>,
): Promise<ReadonlyArray<SignOfLife>> => {
  const read = async <Row>(text: string) =>
    ((await client.query({ text, rowMode: "array" })) as NativeResult).rows as Array<Row>
  const leases = await read<LeaseRow>(currentLeases(NOW_MS))
  const pids = (await read<[number]>(SERVER_SESSIONS)).flat()
  const listeners = await rowsAsLogin<readonly [pid: number, until: number]>(client, listenersAmong(pids))
  const announcements = executed.includes(FIRST_WITH_ANNOUNCEMENTS) ? await read<KnownActionRow>(ANNOUNCEMENTS) : []
  return [
    ...signsIn(leases),
    ...signsInAnnouncements(announcements),
    ...listeners.map(([pid, until]) => ({ text: `it is connected as the session ${pid} of pg_stat_activity`, until })),
  ]
}
