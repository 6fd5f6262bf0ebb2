import { Effect } from "effect"
import type { MatchView } from "../../../core/definitions/views.ts"
import type { Life } from "../life.ts"
import type { Member } from "../receivers.ts"
import { NETWORK } from "../setup.ts"
import { isQuiet, quietMs, comesTrue } from "../waits.ts"
import type { Simulation } from "../simulation.ts"
import type { Expected } from "./expected.ts"
import type { History } from "./history.ts"
import { EDITED, LISTS, type RuleMonitor, RULES_SINK } from "./monitors.ts"
import { checkMoreRules } from "./more-rules.ts"

/*
 * One seed in three has rules: the monitors of monitors.ts. Before each round, the operator changes a list or a gated
 * monitor. With one node, the runtime is also killed at each step of scripts.ts. These seeds check that:
 * - The receiver and the feed hold exactly the matches of the final chain, with their reads, `previous`, sums and alerts.
 *   Gates are compared with a naive fold.
 * - A change of a list applies from the first block that was not yet stored when the change was committed.
 * - A key has at most one open alert. The alert is resolved when the key leaves its list or the monitor changes. An alert
 *   has a `reason` only after such a change.
 *
 * The checks make two exceptions for blocks that were being read during a change. A removed value may still match in these
 * blocks, and a new key or monitor may take effect at any of them.
 *
 * Late observations of `edge` and `absence` that were not deferred are left to the property tests in
 * test/core/rules/gates.
 */

/** Waits until all blocks are read again for the changes of lists. Only a new batch closes a mark. */
export const finishLists = Effect.fnUntraced(function* (simulation: Simulation, life: Life) {
  const isFinished = Effect.gen(function* () {
    if (!(yield* isQuiet(simulation, life))) return false
    const marks = yield* Effect.orDie(life.storage!.listMarks([NETWORK], 0, 10_000))
    if (marks.some(({ isOpen }) => isOpen)) simulation.chain.mine(1)
    return marks.every(({ isOpen, since }) => !isOpen && since === null)
  })
  if (!(yield* comesTrue(isFinished, quietMs(simulation))))
    simulation.violation("the changes of lists are not finished")
})

export function* differences(held: ReadonlyArray<Member>, expected: ReadonlyArray<Expected>) {
  const left = Map.groupBy(held, ({ key }) => key)
  for (const { text, isOptional } of expected.toSorted((a, b) => Number(a.isOptional) - Number(b.isOptional)))
    if (left.get(text)?.pop() === undefined && !isOptional) yield `lost: ${text}`
  for (const { key, id } of [...left.values()].flat()) yield `not expected: ${key} (${id})`
}

/** Follows the alerts of a monitor as an incident tracker would, in the order of their arrival. */
function* wrongAlerts(monitor: RuleMonitor, held: ReadonlyArray<Member>, history: History) {
  const subject = monitor.keys ?? monitor.id
  const periodsOf = (key: string) => history.periods(subject).filter(({ value }) => !monitor.keys || value === key)
  const open = new Map<string, Member>()
  for (const match of held) {
    if (match.alert === undefined) continue
    const { status, key, since, id, reason, reminder } = match.alert
    const firing = open.get(key)
    if (reminder !== undefined) {
      if (firing?.id !== id || id === match.id) yield `reminds of no open alert: ${match.key}`
      continue
    }
    if (status === "firing") {
      if (id !== match.id) yield `has the id of another alert: ${match.key}`
      if (firing !== undefined) yield `not resolved: ${firing.key}`
      open.set(key, match)
      continue
    }
    open.delete(key)
    if (firing?.id !== id || firing.alert!.since !== since) yield `resolves no open alert: ${match.key}`
    const reasons = periodsOf(key).flatMap(({ start, end }) => {
      if (end === null || match.block < start.lowest || match.block > end.emitted) return []
      if (monitor !== EDITED) return ["key_removed"]
      return [end.add.length > 0 ? "monitor_edited" : "monitor_disabled"]
    })
    if (reason !== undefined && !reasons.includes(reason)) yield `no change explains ${reason}: ${match.key}`
  }
  for (const [key, firing] of open) {
    const last = periodsOf(key).at(-1)
    if (last && (last.end !== null || firing.block < last.start.lowest)) yield `not resolved: ${firing.key}`
  }
}

/**
 * Compares the receiver with the oracle, and the feed with the receiver.
 *
 * @param feed the matches of these monitors in the feed
 */
export const checkRules = Effect.fnUntraced(function* (
  simulation: Simulation,
  life: Life,
  feed: ReadonlyArray<MatchView>,
) {
  const { monitors, history, quotes } = simulation.rules!
  quotes?.check()
  const { held } = simulation.receivers.get(RULES_SINK.id)!
  for (const monitor of monitors) {
    const own = [...held.values()].filter((match) => match.monitor === monitor.id)
    const expected = monitor
      .expected(simulation.chain, history)
      .filter(({ block }) => block <= simulation.confirmed.number)
    simulation.log(`${monitor.id}: ${own.length} matches, ${expected.filter((it) => !it.isOptional).length} required`)
    const observed = own.filter(({ alert }) => alert?.reason === undefined)
    for (const text of [...differences(observed, expected), ...wrongAlerts(monitor, own, history)])
      simulation.violation(`${monitor.id}: ${text}`)
  }
  if (simulation.hasMoreRules) yield* checkMoreRules(simulation, life, feed)
  const unseen = new Map(held)
  for (const { id } of feed)
    if (!unseen.delete(id)) simulation.violation(`the feed shows ${held.get(id)?.key ?? id} too often`)
  for (const { monitor, key } of unseen.values()) simulation.violation(`${monitor}: the feed does not show ${key}`)
  const lists = yield* life.parts!.resources.lists
  for (const id of Object.keys(LISTS)) {
    const values = lists.find((list) => list.id === id)?.values()
    if (values?.toSorted().join() !== history.members(id).toSorted().join())
      simulation.violation(`${id} holds ${values}`)
  }
})
