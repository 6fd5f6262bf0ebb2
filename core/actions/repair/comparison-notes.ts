/* What the program's database notes about the comparison of an action, as rows among the run counters that no sweep takes. */
import { Effect } from "effect"
import { readDelivery } from "../store/views.ts"
import type { RepairParts } from "./parts.ts"

/**
 * - `compared`: the deliveries that became due before this time agree with the database.
 * - `lost`: the `pk` of the first delivery whose writes are lost, `REPAIRING` or `BEYOND_REPAIR`.
 */
type Note = "compared" | "lost"

export const REPAIRING = 0

/** Stands for a loss that no repair will mend. No delivery has this `pk`, so it counts like one that is pruned. */
export const BEYOND_REPAIR = -1

export const readNotes = Effect.fnUntraced(function* (action: string, { written, runtime }: RepairParts) {
  const subjects = [`compared:${action}`, `lost:${action}`]
  const rows = yield* written.read("read the notes of a comparison", (session) =>
    session.all<{ readonly subject: string; readonly number: unknown }>(
      "select subject, number from blockwatcher_runs where subject in (?, ?)",
      subjects,
    ),
  )
  const numbers = new Map(rows.map(({ subject, number }) => [subject, Number(number)]))
  const [compared, lost] = subjects.map((subject) => numbers.get(subject))
  const isBeyondRepair =
    lost !== undefined &&
    lost !== REPAIRING &&
    (yield* runtime.read("read a delivery", (session) => readDelivery(session, lost))) === null
  return { compared, lost, isBeyondRepair }
})

/**
 * Changes a note, unless it is no longer as it was read. So what was found before a restore is not noted after it.
 * A missing note is `undefined`.
 */
export const changeNote = (
  note: Note,
  action: string,
  from: number | undefined,
  to: number | undefined,
  { written }: RepairParts,
) =>
  written.write("note a comparison", (session) => {
    const subject = `${note}:${action}`
    if (from === undefined)
      return session.run("insert into blockwatcher_runs (subject, number) values (?, ?) on conflict do nothing", [
        subject,
        to!,
      ])
    return to === undefined
      ? session.run("delete from blockwatcher_runs where subject = ? and number = ?", [subject, from])
      : session.run("update blockwatcher_runs set number = ? where subject = ? and number = ?", [to, subject, from])
  })
