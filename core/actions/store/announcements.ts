/* Writes and parses the rows of announcements, which `PROCESS_ROWS` describes. */
import { PROCESS_ROWS } from "../../storage/operations/subscribers.ts"
import type { Queries } from "../../storage/queries.ts"
import type { Declaration } from "../model/announcement.ts"
import { markKnown } from "./known-actions.ts"
import type { Session } from "./session.ts"

export type AnnouncementRow = readonly [kind: string, text: string, until: number | string]

/** Cuts a declaration into pieces. Each is part of a primary key, which PostgreSQL limits to 2,704 bytes. */
const PIECES = /.{1,500}/gsu

const rowsOf = (declaration: Declaration) =>
  JSON.stringify(declaration)
    .match(PIECES)!
    .map((piece, place) => ({ action: PROCESS_ROWS.declaration, type: [declaration.holder, place, piece].join("\n") }))

/** The declarations among these rows, by their holders. */
export const declarationsIn = (rows: ReadonlyArray<AnnouncementRow>): Map<string, Declaration> => {
  const pieces = rows
    .flatMap(([kind, text]) => (kind === PROCESS_ROWS.declaration ? [text.split("\n")] : []))
    .toSorted((a, b) => Number(a[1]) - Number(b[1]))
  const byHolder = Map.groupBy(pieces, ([holder]) => holder!)
  return new Map(Array.from(byHolder, ([holder, own]) => [holder, JSON.parse(own.map((piece) => piece[2]).join(""))]))
}

/** Runs a directory's reads, which have no parameters, in a session. */
export const readThrough = async <A>(session: Session, queries: Queries<A>): Promise<A> => {
  let step = queries.next()
  while (!step.done) {
    const rows = await session.all<object>(step.value.statement[session.database])
    step = queries.next(rows.map((row) => Object.values(row)))
  }
  return step.value
}

const DELETE = "delete from blockwatcher_known_actions where"

/** Stores or renews an announcement. */
export const writeAnnouncement = (session: Session, declaration: Declaration, until: number): Promise<void> =>
  markKnown(session, [{ action: PROCESS_ROWS.lease, type: declaration.holder }, ...rowsOf(declaration)], until)

/** Marks a process as stopped, unless its announcement is deleted. `at` is 0 if the time is unknown. */
export const markStopped = (session: Session, holder: string, at = 0): Promise<number> =>
  session.run(
    `insert into blockwatcher_known_actions (action, type, known_until)
      select '${PROCESS_ROWS.stopped}', type, ${String(Math.floor(at))} from blockwatcher_known_actions where action = ? and type = ?
      on conflict do nothing`,
    [PROCESS_ROWS.lease, holder],
  )

/** Deletes an announcement, unless it was renewed after `until`. The lease goes first, because it locks the other rows. */
export const deleteAnnouncement = async (session: Session, holder: string, until: number): Promise<void> => {
  const { lease, stopped, replaced, declaration } = PROCESS_ROWS
  if ((await session.run(`${DELETE} action = ? and type = ? and known_until <= ?`, [lease, holder, until])) === 0)
    return
  const values = [stopped, replaced, declaration, holder, holder]
  await session.run(`${DELETE} action in (?, ?, ?) and substr(type, 1, length(?)) = ?`, values)
}
