/* The fault `action_writes_lost`. It lasts until the corrections have run, even if the lost deliveries are pruned first. */
import { Clock, Effect } from "effect"
import { CAUSES } from "../../model/causes.ts"
import type { DuePosition } from "../store/known-actions.ts"
import { IN_LIST, numberOf, type Session } from "../store/session.ts"
import type { StuckAction } from "../views.ts"
import { type ComparedPage, makeComparison } from "./lost-writes.ts"
import { changeNote, readNotes } from "./notes.ts"
import type { RepairParts } from "./parts.ts"
import { countUnfinished } from "./queue.ts"

/** How far in the past a new delivery can be due, because hosts' clocks may differ by a minute. */
const CLOCK_MARGIN_MS = 65_000

const readFirstOpenDue = async (session: Session, names: ReadonlyArray<string>): Promise<number> => {
  const first = (state: string) => `(select due from blockwatcher_action_deliveries
    where state = '${state}' and action || '' ${IN_LIST[session.database]} order by due limit 1) as ${state}`
  const [row] = await session.all<object>(`select ${first("waiting")}, ${first("running")}`, [names, names])
  return Math.min(...Object.values(row!).map((due) => numberOf(due) ?? Infinity))
}

const hasLostWrites = Effect.fnUntraced(function* (action: string, parts: RepairParts, maxPages: number) {
  const { runtime, registry } = parts
  const notes = yield* readNotes(action, parts)
  if (notes.isLossPruned) return true
  const settledBefore = Math.min(
    (yield* Clock.currentTimeMillis) - CLOCK_MARGIN_MS,
    yield* runtime.read("read open deliveries", (session) => readFirstOpenDue(session, registry.namesOf(action))),
  )
  const compare = yield* makeComparison(action, parts)
  let { compared } = notes
  let after: DuePosition | undefined = { due: compared ?? 0, pk: 0 }
  for (let pages = 0; after !== undefined && pages < maxPages; pages++) {
    const { lost, dues, next }: ComparedPage = yield* compare(after)
    const first = lost[0]?.delivery
    if (first !== undefined) {
      if (first.pk !== notes.lost) yield* changeNote("lost", action, notes.lost, first.pk, parts)
      return true
    }
    // The next page may begin with the time at which this one ends.
    const bound = Math.min(settledBefore, next?.due ?? Infinity)
    const agreed = dues.findLast((due) => due < bound)
    if (agreed !== undefined) {
      yield* changeNote("compared", action, compared, agreed + 1, parts)
      compared = agreed + 1
    }
    after = next
    yield* Effect.yieldNow
  }
  if (notes.lost === undefined) return false
  if (after !== undefined) return true
  if ((yield* runtime.read("count corrections", (session) => countUnfinished(session, action))).all > 0) return true
  yield* changeNote("lost", action, notes.lost, undefined, parts)
  return false
})

/** Finds those of these actions that have lost writes. It compares at most `maxPages` for each. */
export const findLostWrites = (
  names: ReadonlyArray<string>,
  parts: RepairParts,
  maxPages: number,
): Effect.Effect<ReadonlyArray<StuckAction>, Error> =>
  Effect.map(
    Effect.filter(names, (name) => hasLostWrites(name, parts, maxPages)),
    (found) =>
      found.map((name) => ({
        name,
        cause: "action_writes_lost",
        text: "the program's database lacks the writes of runs that have succeeded, as after a restore, so credits can be missing and orphans can be back",
        remedy: CAUSES.action_writes_lost.remedy({ resource: name }),
        since: null,
      })),
  )
