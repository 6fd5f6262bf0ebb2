import { type Duration, Effect } from "effect"
import { isIdle } from "../../../runtime/network/network-condition.ts"
import type { AllConditions } from "../conditions.ts"
import { faultsFrom } from "../faults/all-faults.ts"
import { DATABASE, failingPart, type FaultRef, idOf, partName, rootFaults } from "./root-faults.ts"
import type { Sighting } from "./timeline.ts"

/**
 * Lists the root faults as they are now, with a function that gives the `Sighting` of any fault. A fault that is
 * missing from the list has not always ended.
 */
export const lookAt = Effect.fnUntraced(function* (conditions: AllConditions, usualWait?: Duration.Input & string) {
  const { faults, isComplete } = yield* faultsFrom(conditions, usualWait)
  const logSinks = conditions.troubles.flatMap(({ labels }) => (labels["module"] === "log" && labels["sink"]) || [])
  const roots = rootFaults(faults, logSinks)
  const present = new Set(roots.map(({ ref }) => idOf(ref)))
  const notWorking = new Set(faults.flatMap((fault) => (fault.severity === "critical" && failingPart(fault)) || []))
  for (const network of conditions.networks) {
    if (network.state === "STARTING" && !isIdle(network)) notWorking.add(partName("network", network.id))
  }
  const sighting = (ref: FaultRef): Sighting => {
    const { key, needs } = ref
    if (present.has(idOf(ref))) return "present"
    // A fault with the same key that names no problem may stand for this one too.
    if (present.has(key) || notWorking.has(DATABASE) || (needs !== null && notWorking.has(needs))) return "hidden"
    return isComplete || key === DATABASE ? "absent" : "doubtful"
  }
  return { roots, sighting }
})

export type Look = Effect.Success<ReturnType<typeof lookAt>>
