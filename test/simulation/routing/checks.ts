import { Effect } from "effect"
import type { Life } from "../life.ts"
import { emissionsOf, hitsOf, keyOf } from "../oracle.ts"
import type { Content } from "../receivers.ts"
import { differences } from "../rules/checks.ts"
import type { History } from "../rules/history.ts"
import { readRuleMatch } from "../rules/matches.ts"
import { NETWORK } from "../setup.ts"
import { comesTrue, isQuiet, quietMs } from "../waits.ts"
import type { Simulation } from "../simulation.ts"
import type { Placed, Routing } from "./routing.ts"
import { DESTINATIONS, FLEETING, PAGER, ROUTED_ALERTS, ROUTED_MONITORS, ROUTED_PLAIN, ROUTED_SINKS } from "./setup.ts"
import { isListed, isRouted, isSilenced, type Moment, type Period } from "./timeline.ts"

/*
 * The sinks of a match are decided at some moment between the source emitting its block and the block being stored. A
 * sink must get the match if that holds for all these moments, and must not if it holds for none.
 */

const lastStored = ({ stored }: Routing, block: number): Period => stored.get(block)!.at(-1)!

/** @param until the last time at which its alert may have been firing */
const mayGet = (routing: Routing, sink: string, { monitor, alert }: Placed, stored: Period, until: number): boolean => {
  const moments = routing.timeline.during(stored).filter((moment) => isRouted(moment, monitor, sink))
  const later = alert === undefined || moments.length === 0 ? [] : routing.timeline.during({ ...stored, to: until })
  return [...moments, ...later].some((moment) => !isSilenced(moment, monitor, sink))
}

/** @param last a period in which the runtime saw its alert firing */
const mustGet = (routing: Routing, sink: string, { monitor }: Placed, stored: Period, last: Period | null): boolean => {
  const always = (period: Period, holds: (moment: Moment) => boolean) => routing.timeline.during(period).every(holds)
  const isFree = (moment: Moment) => !isSilenced(moment, monitor, sink)
  if (!always(stored, (moment) => isRouted(moment, monitor, sink))) return false
  return always(stored, isFree) || (last !== null && always(last, isFree))
}

/** A monitor's own sinks get every resolution by an event, unless they are destinations. */
const getsAnyResolution = (routing: Routing, sink: string, { monitor, alert }: Placed, stored: Period): boolean =>
  !DESTINATIONS.includes(sink) &&
  alert?.reason === undefined &&
  routing.timeline.during(stored).some((moment) => isListed(moment, monitor, sink))

/** Checks a delivery as it arrives, because a later retraction would hide it. */
export const checkArrival = (simulation: Simulation, sink: string, content: Content): void => {
  const routing = simulation.routing!
  const isRetraction = content.kind === "retracted"
  const id = isRetraction ? content.match : content.members.at(-1)!.id
  const match = routing.matches.get(id)!
  // The block of a retracted member does not say when its emission was complete.
  if (isRetraction && simulation.gated.has(match.monitor)) return
  const periodsOf = ({ block }: Placed) => routing.stored.get(block)!.slice(isRetraction ? 0 : -1)
  const first = routing.matches.get(match.alert?.id ?? id)!
  if (periodsOf(first).some((stored) => mayGet(routing, sink, first, stored, routing.now()))) return
  if (first !== match && periodsOf(match).some((stored) => getsAnyResolution(routing, sink, match, stored))) return
  simulation.violation(
    `${sink}: got the ${content.kind} ${id} of ${match.monitor} ${match.block}, which was not for it`,
  )
}

/** Checks the list of the critical matches that a silence has held back, as it arrives. */
export const checkList = (simulation: Simulation, sink: string, id: string): void => {
  if (DESTINATIONS.includes(sink)) simulation.routing!.lists.add(id)
  else simulation.violation(`${sink}: got the list of a silence, although it is no destination`)
}

interface Canonical extends Placed {
  readonly id: string
  readonly key: string
  /** Its incident in PagerDuty: the id of its alert, or of the last match of its emission. */
  readonly incident: string
}

/** The canonical matches of the routed monitors. The chain says which they are, and the feed adds their ids. */
const readCanonical = Effect.fnUntraced(function* (simulation: Simulation, { parts }: Life) {
  const shown = new Map<string, ReadonlyArray<any>>()
  for (const monitor of ROUTED_MONITORS) {
    const { items } = yield* Effect.orDie(parts!.feed.matches({ network: NETWORK, monitor, first: 1000, after: null }))
    const matches = items.map(({ match }) => match)
    if (new Set(matches.map(({ id }) => id)).size < matches.length)
      simulation.violation(`the feed repeats one of ${monitor}`)
    shown.set(monitor, matches)
  }
  const plain = ROUTED_PLAIN.flatMap((monitor) => {
    const ids = new Map(
      shown.get(monitor.id)!.map(({ id, event }) => [keyOf(monitor.id, event.block.hash, event.log.index), id]),
    )
    const hits = hitsOf(
      monitor,
      simulation.chain.canonicalLogs(1),
      (block) => simulation.chain.at(block)!.timestamp * 1000,
    )
    return emissionsOf(monitor, hits).flatMap((emission) => {
      const { block, key: last } = emission.at(-1)!
      return emission.map(({ key }): Canonical => ({
        id: ids.get(key),
        key,
        monitor: monitor.id,
        block,
        incident: ids.get(last),
      }))
    })
  })
  const alerts = ROUTED_ALERTS.flatMap((monitor) => {
    const matches = shown.get(monitor.id)!.map(readRuleMatch)
    if (monitor !== FLEETING)
      for (const text of differences(matches, monitor.expected(simulation.chain, {} as History)))
        simulation.violation(`the feed of ${monitor.id}: ${text}`)
    return matches.map((match): Canonical => ({ ...match, incident: match.alert!.id }))
  })
  return [...plain, ...alerts]
})

/** How a sink, and for the pager PagerDuty, differs from what it should hold. */
function* wrongAt(
  simulation: Simulation,
  sink: string,
  canonical: ReadonlyArray<Canonical>,
  counts: Record<string, number>,
) {
  const routing = simulation.routing!
  const now = routing.now()
  const { held } = simulation.receivers.get(sink)!
  const resolutions = new Map(
    canonical.filter(({ alert }) => alert?.status === "resolved").map((it) => [it.incident, it]),
  )
  const open = new Set<string>()
  for (const match of canonical.filter(({ alert }) => alert?.status !== "resolved")) {
    const { id, monitor, key, alert, incident } = match
    const stored = lastStored(routing, match.block)
    const resolution = resolutions.get(id)
    const resolved = resolution && resolution.alert!.reason === undefined ? lastStored(routing, resolution.block) : null
    const last = alert !== undefined && resolution === undefined ? { from: now, to: now } : resolved
    const [may, must] = [
      mayGet(routing, sink, match, stored, last?.to ?? now),
      mustGet(routing, sink, match, stored, last),
    ]
    const verdict = must ? "required" : may ? "either" : "forbidden"
    counts[verdict] = (counts[verdict] ?? 0) + 1
    if (must && !held.has(id)) yield `lost: ${monitor} ${key}`
    if (!may && held.has(id)) yield `silenced or not routed: ${monitor} ${key}`
    if (resolution === undefined) {
      if (must || (may && held.has(id))) open.add(incident)
    } else if (held.has(id) && !held.has(resolution.id)) yield `not resolved: ${monitor} ${key}`
    else if (
      !held.has(id) &&
      held.has(resolution.id) &&
      !getsAnyResolution(routing, sink, resolution, resolved ?? stored)
    )
      yield `resolves what was never sent: ${monitor} ${key}`
  }
  const ids = new Set(canonical.map(({ id }) => id))
  for (const { id, monitor, key } of held.values()) if (!ids.has(id)) yield `not retracted: ${monitor} ${key}`
  if (sink !== PAGER) return
  const incidents = new Set(routing.pagerDuty.open.keys()).difference(routing.lists)
  for (const id of open.difference(incidents)) yield `PagerDuty has no open incident ${id}`
  for (const id of incidents.difference(open)) yield `PagerDuty has an incident that should not be open: ${id}`
  yield* routing.pagerDuty.violations
}

/** Compares the routed sinks with the oracle. Alerts whose silence has just ended get time to arrive. */
export const checkRouting = Effect.fnUntraced(function* (simulation: Simulation, life: Life) {
  const canonical = yield* readCanonical(simulation, life)
  let wrong: ReadonlyArray<string> = []
  let counts: Record<string, number> = {}
  const isRight = Effect.map(isQuiet(simulation, life), (isDone) => {
    counts = {}
    wrong = ROUTED_SINKS.flatMap(({ id }) =>
      Array.from(wrongAt(simulation, id, canonical, counts), (it) => `${id}: ${it}`),
    )
    return isDone && wrong.length === 0
  })
  yield* comesTrue(isRight, simulation.mutant === null ? quietMs(simulation) : 0)
  simulation.log(`routing: ${JSON.stringify(counts)}, ${simulation.routing!.pagerDuty.open.size} open incidents`)
  for (const text of wrong) simulation.violation(text)
})
