/* What `status`, the log and the faults say of a Stream's lanes. */
import { Clock, Effect } from "effect"
import { formatCount } from "../base/format.ts"
import { namesOf } from "../history/feed/monitor-mark.ts"
import type { Presence } from "../history/feed/presence.ts"
import { nextOf } from "../model/cursor.ts"
import type { Lane } from "./lane.ts"
import { Chains } from "./monitors.ts"
import type { Plan } from "./plan.ts"

/** How long a node may fail before that is a fault, in ms. */
const STALL_MS = 3000

/** How often a scan logs its progress, in ms. */
const LOG_EVERY_MS = 10_000

/** Returns an Effect that logs the progress of a Stream's scans, and gives its state for `keepPresence`. */
export const makeReport = Effect.fnUntraced(function* (plan: Plan, lanes: ReadonlyMap<string, Lane>) {
  const { catalog } = yield* Chains
  const logged = new Map<string, number>()

  const logProgress = Effect.fnUntraced(function* ({ network, place, scansTo }: Lane, now: number) {
    const stream = `the Stream of ${namesOf(plan.revisions.keys())}`
    if (scansTo === null) {
      if (logged.delete(network)) yield* Effect.logInfo(`${stream} has caught up with network ${network}`)
    } else if (now - (logged.get(network) ?? -Infinity) >= LOG_EVERY_MS) {
      logged.set(network, now)
      const left = formatCount(scansTo - place.at.primary)
      yield* Effect.logInfo(
        `${stream} reads network ${network} from the node: block ${place.at.primary} of ${scansTo}, ${left} to go`,
      )
    }
  })

  const troubleOf = (now: number): Presence["trouble"] => {
    for (const { network, stall, place } of lanes.values()) {
      if (stall === null || now - stall.since < STALL_MS) continue
      return {
        cause: "stream_stalled",
        detail: `waits at block ${nextOf(place.at)} of network ${network}: ${stall.reason}`,
      }
    }
    const outdated = plan.own?.flatMap(({ compiled: { id, matchRevision } }) => {
      const stored = catalog.monitors.get(id)?.stored
      return stored === undefined || (stored.matchRevision === matchRevision && stored.definition.enabled) ? [] : id
    })
    if (!outdated?.length) return null
    const detail = `keeps its own definition of ${namesOf(outdated)}, and reads new blocks from the node, because another release or an operator has changed or disabled the stored one. If this release should hold, restart it`
    return { cause: "stream_outdated", detail }
  }

  return Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    for (const lane of lanes.values()) yield* logProgress(lane, now)
    const networks = Array.from(plan.from.keys(), (network) => {
      const { scansTo = null, place } = lanes.get(network) ?? {}
      return { network, ...(scansTo !== null && { scanned: place!.at.primary, scansTo }) }
    })
    return { networks, trouble: troubleOf(now) } satisfies Presence
  })
})
