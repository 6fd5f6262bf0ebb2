/*
 * What the runtime's database remembers of keyed events that went to another store than their subscribers'. A script that
 * emits one may exit at once, so other processes show the fault from these notes. Each is a row of `blockwatcher_runs` under
 * a subject that no run has, so no sweep takes it and 0.10.0 ignores it.
 */
import type { Session } from "./session.ts"

/** Says that keyed events of a type were emitted into `emittedInto`, although an action that gets them writes to `writesTo`. */
export interface KeyNote {
  readonly action: string
  readonly type: string
  readonly emittedInto: string
  readonly writesTo: string
}

const PREFIX = "keys elsewhere "

const subjectOf = ({ action, type, emittedInto, writesTo }: KeyNote): string =>
  PREFIX + JSON.stringify({ action, type, emittedInto, writesTo })

export const readKeyNotes = async (session: Session): Promise<ReadonlyArray<KeyNote>> => {
  const rows = await session.all<{ readonly subject: string }>(
    "select subject from blockwatcher_runs where subject > ? and subject < ? order by subject",
    [`${PREFIX}{`, `${PREFIX}|`],
  )
  return rows.map(({ subject }) => JSON.parse(subject.slice(PREFIX.length)))
}

export const addKeyNotes = async (session: Session, notes: ReadonlyArray<KeyNote>): Promise<void> => {
  for (const subject of notes.map(subjectOf).toSorted())
    await session.run("insert into blockwatcher_runs (subject, number) values (?, 0) on conflict do nothing", [subject])
}

export const removeKeyNotes = async (session: Session, notes: ReadonlyArray<KeyNote>): Promise<void> => {
  for (const subject of notes.map(subjectOf).toSorted())
    await session.run("delete from blockwatcher_runs where subject = ?", [subject])
}
