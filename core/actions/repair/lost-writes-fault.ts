/* The fault `action_writes_lost`. It lasts until the corrections have run, or an operator dismisses what none can mend. */
import { Clock, Effect } from "effect"
import { CAUSES } from "../../model/causes.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import type { DuePosition } from "../store/known-actions.ts"
import { IN_LIST, numberOf, type Session } from "../store/session.ts"
import { CLOCK_MARGIN_MS, type ComparedPage, makeComparison } from "./lost-writes.ts"
import { BEYOND_REPAIR, changeNote, readNotes } from "./comparison-notes.ts"
import type { RepairParts } from "./parts.ts"
import { countUnfinished, hasCancelledCorrection } from "./queue.ts"

const readFirstOpenDue = async (session: Session, names: ReadonlyArray<string>): Promise<number> => {
  const first = (state: string) => `(select due from blockwatcher_action_deliveries
    where state = '${state}' and action || '' ${IN_LIST[session.database]} order by due limit 1) as ${state}`
  const [row] = await session.all<object>(`select ${first("waiting")}, ${first("running")}`, [names, names])
  return Math.min(...Object.values(row!).map((due) => numberOf(due) ?? Infinity))
}

/** Continues an action's comparison, notes how far it has come, and returns whether the action has lost writes. */
const advanceToLoss = Effect.fnUntraced(function* (action: string, parts: RepairParts, maxPages: number) {
  const { runtime, registry } = parts
  const notes = yield* readNotes(action, parts)
  if (notes.isBeyondRepair) return true
  const giveUp = Effect.as(changeNote("lost", action, notes.lost, BEYOND_REPAIR, parts), true)
  const settledBefore = Math.min(
    (yield* Clock.currentTimeMillis) - CLOCK_MARGIN_MS,
    yield* runtime.read("read open deliveries", (session) => readFirstOpenDue(session, registry.namesOf(action))),
  )
  const compare = yield* makeComparison(action, parts)
  let { compared } = notes
  let after: DuePosition | undefined = { due: compared ?? 0, pk: 0 }
  for (let pages = 0; after !== undefined && pages < maxPages; pages++) {
    const { lost, hasPlainLoss, dues, next }: ComparedPage = yield* compare(after)
    if (hasPlainLoss) return yield* giveUp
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
  if (yield* runtime.read("read corrections", (session) => hasCancelledCorrection(session, action)))
    return yield* giveUp
  yield* changeNote("lost", action, notes.lost, undefined, parts)
  return false
})

const remedyOf = (action: string, isBeyondRepair: boolean, { registry }: RepairParts): string => {
  if (!isBeyondRepair) return CAUSES.action_writes_lost.remedy({ resource: action })
  const steps = registry.actions.get(action)!.standing
    ? `run \`blockwatcher actions repair ${action}\`. That misses the lost runs that are pruned or cancelled, so also run \`blockwatcher reconcile\` from the time of the backup, and follow its advice`
    : "enter what the action has written since the backup yourself, because a backfill could repeat credits and calls. With --rows, `blockwatcher reconcile` lists the payments that a table lacks"
  return `Hold withdrawals, and ${steps}. The program's other writes since the backup, such as debits, stay lost too. Then run \`blockwatcher actions dismiss ${action}\`.`
}

/** Leaves out of its comparison what an `Action.make` has run until now. */
const skipPastRuns = Effect.fnUntraced(function* (action: string, parts: RepairParts) {
  const { compared } = yield* readNotes(action, parts)
  yield* changeNote("compared", action, compared, Math.ceil(yield* Clock.currentTimeMillis), parts)
})

/** Ends an action's fault if no repair can, and returns whether it did. */
export const dismissLostWrites = Effect.fnUntraced(function* (action: string, parts: RepairParts) {
  const { lost, isBeyondRepair } = yield* readNotes(action, parts)
  if (!isBeyondRepair) return false
  if (!parts.registry.actions.get(action)!.standing) yield* skipPastRuns(action, parts)
  yield* changeNote("lost", action, lost, undefined, parts)
  return true
})

const faultOf = (name: string, parts: RepairParts) =>
  Effect.map(readNotes(name, parts), ({ isBeyondRepair }): StuckAction => ({
    name,
    cause: "action_writes_lost",
    text: "the program's database lacks the writes of runs that have succeeded, as after a restore, so credits can be missing and orphans can be back",
    remedy: remedyOf(name, isBeyondRepair, parts),
    since: null,
  }))

/**
 * Finds those of these actions that have lost writes. It compares at most `maxPages` for each.
 * The fault of a `whileStanding` action says that all other writes stay lost, so no `Action.make` gets a new fault beside it.
 */
export const findLostWrites = Effect.fnUntraced(function* (
  names: ReadonlyArray<string>,
  parts: RepairParts,
  maxPages: number,
): Effect.fn.Return<ReadonlyArray<StuckAction>, Error> {
  const { standing = [], plain = [] } = Object.groupBy(names, (name) =>
    parts.registry.actions.get(name)!.standing ? "standing" : "plain",
  )
  const withLoss = (some: ReadonlyArray<string>) => Effect.filter(some, (name) => advanceToLoss(name, parts, maxPages))
  const repairable = yield* withLoss(standing)
  if (repairable.length > 0) yield* Effect.forEach(plain, (name) => skipPastRuns(name, parts))
  const found = [...repairable, ...(yield* withLoss(plain))]
  return yield* Effect.forEach(found, (name) => faultOf(name, parts))
})
