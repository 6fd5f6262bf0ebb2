/* Gives every fault a series, so that the two general rules of deploy/alerts.yml report those that have no rule. */
import { Effect, Metric } from "effect"
import { Blockwatcher } from "../../blockwatcher.ts"
import { type RootFault, rootOf } from "../fault-alerts/root-faults.ts"
import { lookAt } from "../fault-alerts/sighting.ts"
import { incompleteFault } from "../faults/all-faults.ts"
import type { Fault } from "../faults/fault.ts"
import { shortened } from "../faults/shortened.ts"

/** How long a scrape waits for each stored part of the faults. It ends sooner than the scrape, so the others are kept. */
const PART_WAIT = "2 seconds"

/** The gauge of a fault. Its labels name only what is defined, and never quote an error, so their values are few. */
const gaugeOf = ({ cause, code = cause, severity, kind, resource, network, node, subject }: Fault, isRoot: boolean) =>
  Metric.gauge("blockwatcher_faults", {
    description: "Current faults, by code, cause, severity, kind, and root: true if no other fault explains them.",
    attributes: {
      code,
      cause,
      severity,
      kind,
      ...(resource !== null && { [kind]: resource }),
      ...(network !== undefined && { network }),
      ...(node !== undefined && { node }),
      ...(kind === "server" && subject !== undefined && { subject }),
      root: String(isRoot),
    },
  })

const count = (faults: ReadonlyArray<Fault>, isRoot: boolean): Effect.Effect<void> =>
  Effect.forEach(shortened(faults), (fault) => Metric.modify(gaugeOf(fault, isRoot), 1), { discard: true })

/** Counts faults in an empty registry. Roots and effects are shortened apart, so that effects cannot crowd out a root. */
export const setFaultGauges = (roots: ReadonlyArray<RootFault>): Effect.Effect<void> => {
  const causes = roots.map(({ fault }) => fault)
  const effects = roots.flatMap((root) => root.effects)
  return Effect.andThen(count(causes, true), count(effects, false))
}

/** Reads the current faults, each with its effects. Troubles belong to the runtime's registry, so it must run in that. */
export const readRootFaults = Effect.gen(function* () {
  const conditions = yield* (yield* Blockwatcher).conditions
  return (yield* lookAt(conditions, PART_WAIT)).roots
})

/** What stands in for faults that could not be listed, so that such a scrape does not look healthy. */
export const UNREAD_FAULTS: ReadonlyArray<RootFault> = [rootOf(incompleteFault("no answer in time"), [])]
