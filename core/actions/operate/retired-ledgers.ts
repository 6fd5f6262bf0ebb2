/* Warns when a ledger is retired, by an operator or by the option `retired`, because nothing reverts its credits afterwards. */
import { Effect } from "effect"
import { counted } from "../../base/format.ts"
import type { Announcement } from "../model/announcement.ts"
import { actionsNamed, areTwoServices } from "../model/subscriptions.ts"
import { readAppliers } from "../store/applied.ts"
import type { Directory } from "../subscribers/directory.ts"
import { endWork } from "../subscribers/ended-names.ts"
import type { ChangeListener, ProcessParts } from "../subscribers/parts.ts"

/** Why a reorg could leave the ledger of a retired action wrong, or null if it has nothing to revert. */
export const retirementWarning = (hasApplied: boolean, retractions: number): string | null => {
  const open = [
    ...(hasApplied ? ["applied matches"] : []),
    ...(retractions > 0 ? [counted(retractions, "retraction that has not run", "retractions that have not run")] : []),
  ]
  if (open.length === 0) return null
  return (
    `it has ${open.join(" and ")}, and a retired action reverts nothing after a reorg; if you have renamed it, ` +
    "list its name in the new action's formerly instead, or a payment that is mined again can be credited twice"
  )
}

export const logRetirement = (action: string, warning: string): Effect.Effect<void> =>
  Effect.logWarning(`action ${action} is being retired, but ${warning}`)

/** Whether the last process that started with this name had it in `retired` already. */
const wasRetired = (predecessors: ReadonlyArray<Announcement>, name: string): boolean => {
  const retires = ({ retired = [] }: Announcement) => retired.includes(name)
  const declares = ({ actions }: Announcement) => actions.some((action) => action.name === name)
  const newest = predecessors
    .toSorted((a, b) => b.startedAt - a.startedAt)
    .find((process) => retires(process) || declares(process))
  return newest !== undefined && retires(newest)
}

const wasRenamed = (predecessors: ReadonlyArray<Announcement>, name: string): boolean =>
  predecessors.some(({ actions }) => actions.some(({ formerly = [] }) => formerly.includes(name)))

/** Warns of the ledgers that this process is the first to list in `retired`, unless another action or service carries on. */
export const warnOfRetiredLedgers = Effect.fnUntraced(
  function* (directory: Directory, parts: ProcessParts & ChangeListener) {
    const { stores, written, subscriptionsIn } = parts
    const { retired = [] } = directory.own
    if (retired.length === 0) return
    const subscriptions = yield* subscriptionsIn(stores[0]!)
    const appliers = yield* written.read("read applied matches", readAppliers)
    const { predecessors, own } = directory
    for (const action of new Set(retired)) {
      const hasMoved = actionsNamed(subscriptions, action).some(({ process }) => areTwoServices(process, own))
      if (hasMoved || wasRenamed(predecessors, action) || wasRetired(predecessors, action)) continue
      const names = subscriptions.namesOf(action)
      let retractions = 0
      for (const store of stores) {
        for (const name of names) retractions += (yield* endWork(store, name, { dryRun: true }, parts)).retractions
      }
      const hasApplied = names.some((name) => appliers.includes(name))
      const warning = retirementWarning(hasApplied, retractions)
      if (warning !== null) yield* logRetirement(action, warning)
    }
  },
  Effect.catch(({ message }) => Effect.logWarning(`cannot check for retired ledgers: ${message}`)),
)
