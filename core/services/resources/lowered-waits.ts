/*
 * An action's `confirmations` are in the program's code, so no change of definitions shows that they have fallen. The
 * announcement of the process that ran the action before does.
 */
import { Effect } from "effect"
import type { AnnouncedAction } from "../../actions/model/announcement.ts"
import { type Directory, RuntimeDirectory } from "../../actions/subscribers/directory.ts"
import { networkWaitOf } from "../../definitions/catalog/network-plugin.ts"
import { shortenedWaitNotice, shortenedWaitText } from "../../definitions/consequences/shortened-waits.ts"
import { confirmationsOn } from "../../model/confirmations.ts"
import { longerWait, lostWait } from "../../model/wait-order.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { recipientOfAction } from "../../storage/events.ts"
import { Storage } from "../../storage/storage.ts"
import { reachingMonitorsOf } from "./other-programs.ts"

/** An action as the newest running process has declared it, or else the last one that has stopped. */
const previousRelease = (directory: Directory, names: ReadonlyArray<string>): AnnouncedAction | undefined =>
  directory.predecessors.flatMap(({ actions }) => actions).find(({ name }) => names.includes(name))

/** Tells whether an action has had a monitor before this start, and last ran without confirmations of its own. */
export const wasUnconfirmed =
  (directory: Directory) =>
  (action: string, monitor: string): boolean => {
    const earlier = directory.earlier.find((one) => one.action === action)
    if (!earlier?.everHad.includes(monitor)) return false
    return (previousRelease(directory, earlier.names)?.confirmations ?? 0) === 0
  }

/** Counts the matches of a network that wait for an action under any of its names. The warning also does without it. */
const countWaiting = Effect.fnUntraced(function* (network: string, names: ReadonlyArray<string>) {
  const storage = yield* Storage
  const recipients = new Set(names.map(recipientOfAction))
  const waiting = yield* Effect.orElseSucceed(storage.countUnconfirmed(network), () => [])
  return waiting.reduce((sum, { sink, count }) => sum + (recipients.has(sink) ? count : 0), 0)
})

/** Warns of each action of this program that waits for fewer confirmations than before, unless its network makes up for it. */
export const warnOfLoweredWaits = Effect.gen(function* () {
  const { catalog, plugins } = yield* Engine
  const directory = yield* RuntimeDirectory
  if (directory === undefined) return
  for (const action of directory.own.actions) {
    const names = directory.latest.namesOf(action.name)
    const previous = previousRelease(directory, names)
    if (previous === undefined) continue
    const monitors = reachingMonitorsOf(catalog, action.types)
    for (const network of new Set(monitors.map((id) => catalog.monitors.get(id)!.stored.definition.network))) {
      const ownBefore = confirmationsOn(previous.confirmations, network)
      const ownAfter = confirmationsOn(action.confirmations, network)
      const stored = catalog.networks.get(network)
      if (ownBefore === null || ownAfter === null || stored === undefined) continue
      const waits = [ownAfter, networkWaitOf(plugins, stored.definition)] as const
      const lost = lostWait([ownBefore], waits)
      // No reorg reaches a finalized block, however many confirmations it has.
      if (lost === undefined || waits.includes("finalized")) continue
      const count = yield* countWaiting(network, names)
      // The network's owner warns when it releases the matches of a recipient that has no confirmations left.
      if (ownAfter === 0 && count > 0) continue
      const change = { network, lost, after: longerWait(...waits), count: count === 0 ? undefined : count }
      yield* Effect.logWarning(shortenedWaitNotice(shortenedWaitText(`action ${action.name}`, change)).text)
    }
  }
})
