import { Effect } from "effect"
import type { Driver } from "../drive.ts"
import type { Mutant } from "../mutants.ts"
import { mine } from "../chain-events.ts"
import type { Simulation } from "../simulation.ts"
import { endSilences } from "./edits.ts"

/** They need alerts that outlast a silence, and no faults. */
const silencesOnly = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  yield* driver.start
  for (let i = 0; i < 4; i++) yield* endSilences(simulation, driver, null)
  mine(simulation, simulation.routing!.random, 10)
})

const ROUTED = { needsRouting: true, script: silencesOnly }

export const ROUTING_MUTANTS: ReadonlyArray<Mutant> = [
  {
    name: "a silenced match is sent",
    ...ROUTED,
    shows: /^(pager|chat): got the (match|digest) .* which was not for it/,
    storage: ({ commitBatch }) => ({
      commitBatch: (owner, input) => {
        const matches = input.matches.map(({ silenced = [], ...it }) => ({ ...it, sinks: [...it.sinks, ...silenced] }))
        return commitBatch(owner, { ...input, matches })
      },
    }),
  },
  {
    name: "an alert is not sent when its silence ends",
    ...ROUTED,
    shows: /^pager: lost: routed-(edge|absence|fleeting)/,
    storage: () => ({ silencedSinks: () => Effect.succeed([]) }),
  },
  {
    name: "an alert that is sent when its silence ends is not resolved",
    ...ROUTED,
    shows: /^pager: PagerDuty has an incident that should not be open/,
    storage: ({ commitLate }) => ({
      commitLate: (owner, { alerts, ...input }) => {
        if (alerts?.states === undefined) return commitLate(owner, input)
        const put = alerts.states.put.map((it) => ({ ...it, firing: it.firing && { ...it.firing, sinks: [] } }))
        return commitLate(owner, { ...input, alerts: { ...alerts, states: { ...alerts.states, put } } })
      },
    }),
  },
]
