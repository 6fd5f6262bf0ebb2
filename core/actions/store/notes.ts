/*
 * Notes are small facts that outlast a process. Each is a row of `blockwatcher_runs` under a subject that no run has, so no
 * sweep takes it. A note never changes, so processes need no lock to write the same one.
 */
import type { Session } from "./session.ts"

/** The queries of one kind of note. A note is known by its JSON, so equal notes must list their keys in one order. */
export interface Notes<Note> {
  readonly read: (session: Session) => Promise<ReadonlyArray<Note>>
  readonly has: (session: Session, note: Note) => Promise<boolean>
  readonly add: (session: Session, notes: ReadonlyArray<Note>) => Promise<void>
  /** Removes notes, and returns whether any of them was still there. */
  readonly remove: (session: Session, notes: ReadonlyArray<Note>) => Promise<boolean>
}

/** Makes the queries of the notes whose subjects start with `prefix`. */
export const notesUnder = <Note extends object>(prefix: string): Notes<Note> => {
  const subjectsOf = (notes: ReadonlyArray<Note>) => notes.map((note) => prefix + JSON.stringify(note)).toSorted()
  return {
    read: async (session) => {
      const rows = await session.all<{ readonly subject: string }>(
        "select subject from blockwatcher_runs where subject > ? and subject < ? order by subject",
        [`${prefix}{`, `${prefix}|`],
      )
      return rows.map(({ subject }) => JSON.parse(subject.slice(prefix.length)))
    },
    has: async (session, note) => {
      const rows = await session.all("select 1 as found from blockwatcher_runs where subject = ?", subjectsOf([note]))
      return rows.length > 0
    },
    add: async (session, notes) => {
      for (const subject of subjectsOf(notes))
        await session.run("insert into blockwatcher_runs (subject, number) values (?, 0) on conflict do nothing", [
          subject,
        ])
    },
    remove: async (session, notes) => {
      let removed = 0
      for (const subject of subjectsOf(notes))
        removed += await session.run("delete from blockwatcher_runs where subject = ?", [subject])
      return removed > 0
    },
  }
}
