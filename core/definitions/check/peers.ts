/* Checks the networks that monitors read besides their own. */
import { Result } from "effect"
import { firstFew } from "../../base/text.ts"
import type { Problem } from "../../model/problem.ts"
import type { MonitorEntry } from "../catalog/catalog.ts"

const MAX_NAMES = 20

export const peersOf = ({ active }: Pick<MonitorEntry, "active">): ReadonlyArray<string> =>
  Result.getOrUndefined(active)?.peers?.map(({ network }) => network) ?? []

/** The ids of the monitors that read a network from another one. */
export const readersOf = (monitors: Iterable<MonitorEntry>, network: string): ReadonlyArray<string> =>
  [...monitors].filter((entry) => peersOf(entry).includes(network)).map(({ stored }) => stored.definition.id)

/**
 * Checks the other networks that a monitor of the network `own` reads. They must exist and have the same module.
 *
 * @param networks the networks as they will be; null for one that is refused itself
 */
export const peerProblems = (
  { active }: Pick<MonitorEntry, "active">,
  own: string,
  networks: ReadonlyMap<string, { readonly module: string } | null>,
): ReadonlyArray<Problem> =>
  (Result.getOrUndefined(active)?.peers ?? []).flatMap(({ network, path }) => {
    const wanted = networks.get(own)?.module
    const found = networks.get(network)?.module
    if (network === own) return [{ path, message: `"${own}" is the monitor's own network; leave network out` }]
    if (found === wanted || networks.get(network) === null) return []
    const fitting = [...networks.keys()].filter((id) => id !== own && networks.get(id)?.module === wanted).toSorted()
    const what = found === undefined ? "does not exist" : `is read by ${found}`
    const choice =
      fitting.length === 0
        ? `add another ${wanted} network first`
        : `the other ${wanted} networks are: ${firstFew(fitting, MAX_NAMES)}`
    return [{ path, message: `network "${network}" ${what}; ${choice}` }]
  })

/** The problem with changing a network's module while these monitors of other networks read it. */
export const moduleProblems = (readers: ReadonlyArray<string>): ReadonlyArray<Problem> =>
  readers.length === 0
    ? []
    : [{ path: "module", message: `cannot change while these monitors read it: ${firstFew(readers, MAX_NAMES)}` }]
