/* Incidents that blockwatcher has opened and can no longer end. */
import { Effect } from "effect"
import type { Incident, IncidentPlace } from "../../storage/operations/incidents.ts"
import { Storage } from "../../storage/storage.ts"
import { Engine } from "../../runtime/engine/engine.ts"

/** How many incidents of a place are named. */
const NAMED = 5

export interface StrandedIncidents extends IncidentPlace {
  readonly why: "sink_deleted" | "sink_changed" | "network_deleted"
  readonly count: number
  readonly first: ReadonlyArray<Incident>
}

export const makeStrandedIncidents = Effect.gen(function* () {
  const { catalog, sinks } = yield* Engine
  const storage = yield* Storage

  const whyStranded = ({ network, sink, receiver }: IncidentPlace): StrandedIncidents["why"] | null => {
    if (sinks.get(sink) === undefined) return "sink_deleted"
    if (network !== "" && !catalog.networks.has(network)) return "network_deleted"
    const { runtime } = sinks.handle(sink)
    // A sink that cannot start is a fault already, and its receivers are not known.
    return runtime === null || runtime.receivers?.includes(receiver) ? null : "sink_changed"
  }

  const list = Effect.gen(function* () {
    const stranded: Array<StrandedIncidents> = []
    for (const place of yield* storage.incidentPlaces()) {
      const why = whyStranded(place)
      if (why !== null) stranded.push({ ...place, why, first: yield* storage.incidentsAt(place, NAMED) })
    }
    return stranded
  })

  /** Forgets the incidents that a sink can no longer end, and returns whether it had any. */
  const forget = Effect.fnUntraced(function* (sink: string) {
    const places = (yield* storage.incidentPlaces()).filter((one) => one.sink === sink && whyStranded(one) !== null)
    for (const place of places) yield* storage.forgetIncidents(place)
    if (places.length > 0) yield* Effect.logInfo(`the incidents that sink ${sink} left open are forgotten on request`)
    return places.length > 0
  })

  return { list, forget }
})
