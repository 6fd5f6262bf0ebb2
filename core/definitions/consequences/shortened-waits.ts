/* Finds the waits for confirmations that a change shortens, so that people hear of it. */
import { Effect } from "effect"
import { counted } from "../../base/format.ts"
import { type Confirmations, confirmationsOn } from "../../model/confirmations.ts"
import type { Notice } from "../../model/notice.ts"
import { longerWait, lostWait } from "../../model/wait-order.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { actionOf, OUTBOX_SINK, recipientOfAction } from "../../storage/events.ts"
import type { Storage } from "../../storage/storage.ts"
import { networkWaitOf } from "../catalog/network-plugin.ts"
import type { CheckedSet, CurrentDefinitions } from "../check/definitions.ts"
import type { Deleted } from "../seeds/prune.ts"
import { ledgersOf } from "../warnings/warnings.ts"

interface Parts extends Pick<CurrentDefinitions, "catalog" | "sinks"> {
  readonly storage: Storage["Service"]
  readonly plugins: Plugins["Service"]
}

const whenText = (wait: Confirmations): string => {
  if (typeof wait === "string") return `when their blocks are ${wait}`
  return wait === 0 ? "at once" : `after ${counted(wait, "confirmation")}`
}

interface ShortenedWait {
  readonly network: string
  /** How many matches wait, if any do. */
  readonly count: number | undefined
  /** The former wait, if it is known. */
  readonly lost: Confirmations | undefined
  readonly after: Confirmations
}

/** Says when a recipient, such as `sink ledger`, gets a network's matches from now on. */
export const shortenedWaitText = (recipient: string, { network, count, lost, after }: ShortenedWait): string => {
  const matches = count === undefined ? "the matches" : counted(count, "waiting match", "waiting matches")
  const instead = lost === undefined ? "" : `, instead of ${whenText(lost)}`
  return `${recipient} gets ${matches} of network ${network} ${whenText(after)}${instead}`
}

/** The sinks and actions that may keep a ledger of a network's stored monitors once a set is stored. */
const ledgersAfter = (parts: Parts, set: CheckedSet, deleted: Deleted, network: string): ReadonlyArray<string> => {
  const edited = new Map(set.monitors.map(({ stored: { definition } }) => [definition.id, definition]))
  const actions = [...(parts.storage.outbox?.actions ?? [])]
  return parts.catalog.enabledMonitorsOf(network).flatMap(({ stored: { definition } }) => {
    const monitor = edited.get(definition.id) ?? definition
    if (deleted.monitor.has(monitor.id) || !monitor.enabled) return []
    return ledgersOf(parts, monitor).flatMap((sink) => {
      if (sink !== OUTBOX_SINK) return deleted.sink.has(sink) ? [] : sink
      return actions.flatMap(([name, { monitors }]) => (monitors.includes(monitor.id) ? recipientOfAction(name) : []))
    })
  })
}

/**
 * Says for each recipient and network how many waiting matches may come sooner once a set is stored. A ledger is named also
 * while none waits, because its next payments come sooner. A wait of 12 that only moves from a sink to its network releases none.
 */
export const shortenedWaits = Effect.fnUntraced(function* (parts: Parts, set: CheckedSet, deleted: Deleted) {
  const { catalog, storage, plugins } = parts
  const texts: Array<string> = []
  const sinks = new Map(set.sinks.map(({ definition }) => [definition.id, definition.confirmations ?? 0]))
  for (const [network, stored] of catalog.networks) {
    const changed = set.networks.find(({ definition }) => definition.id === network)
    if (changed === undefined && sinks.size === 0) continue
    const networkBefore = networkWaitOf(plugins, stored.definition)
    const networkAfter = networkWaitOf(plugins, (changed ?? stored).definition)
    const counts = new Map((yield* storage.countUnconfirmed(network)).map(({ sink, count }) => [sink, count]))
    // Looking at thousands of monitors is slow, and most changes touch no wait.
    const touchesWait = networkBefore !== networkAfter || sinks.keys().some((id) => catalog.sinkWaits.get(id))
    const ledgers = touchesWait ? ledgersAfter(parts, set, deleted, network) : []
    for (const recipient of new Set([...counts.keys(), ...ledgers])) {
      const count = counts.get(recipient)
      const action = actionOf(recipient)
      if (changed === undefined && !sinks.has(action === null ? recipient : OUTBOX_SINK)) continue
      const declared =
        action === null ? catalog.sinkWaits.get(recipient) : storage.outbox?.actions.get(action)?.confirmations
      const ownAfter = confirmationsOn(sinks.get(recipient) ?? declared, network)
      if (declared === undefined || ownAfter === null) continue
      const before = [confirmationsOn(declared, network) ?? 0, networkBefore]
      const lost = lostWait(before, [ownAfter, networkAfter])
      const after = longerWait(ownAfter, networkAfter)
      // An action's former wait is not stored, but it had one if its matches wait.
      if (lost === undefined && (after !== 0 || count === undefined)) continue
      const name = action === null ? `sink ${recipient}` : `action ${action}`
      texts.push(shortenedWaitText(name, { network, count, lost, after }))
    }
  }
  return texts
})

/** The notice for a text of `shortenedWaits`. */
export const shortenedWaitNotice = (text: string): Notice => ({
  title: "Waiting matches are released sooner",
  text: `After a change of confirmations, ${text}. If that is a mistake, put them back, and check what it has credited.`,
  severity: "warning",
})
