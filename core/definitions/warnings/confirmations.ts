/* The probable mistakes in the `confirmations` of a sink. */
import { nearest } from "../../../client/spelling.ts"
import type { Problem } from "../../model/problem.ts"
import type { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import type { Stored } from "../../storage/stored.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"

/** The networks and monitors that are about to be stored with a sink. */
interface Planned {
  readonly networks: ReadonlyArray<Stored<NetworkDefinition>>
  readonly monitors: ReadonlyArray<MonitorEntry>
}

const NOTHING_PLANNED: Planned = { networks: [], monitors: [] }

const networksOf = (catalog: Catalog, planned: Planned): ReadonlySet<string> =>
  new Set([...catalog.networks.keys(), ...planned.networks.map(({ definition }) => definition.id)])

/** The networks whose monitors reach a sink, but which its map of confirmations lacks. */
export const networksWithoutConfirmations = (
  catalog: Catalog,
  { id: sink, confirmations }: SinkDefinition,
  planned = NOTHING_PLANNED,
): ReadonlyArray<string> => {
  if (typeof confirmations !== "object") return []
  const reaches = (network: string) =>
    catalog.totals.get(network)?.sinks.has(sink) === true ||
    planned.monitors.some(
      ({ stored: { definition } }) =>
        definition.network === network && catalog.effectiveSinks(definition).includes(sink),
    )
  return [...networksOf(catalog, planned)].filter((id) => !Object.hasOwn(confirmations, id) && reaches(id))
}

/** Warns of a map of confirmations that lacks a network whose monitors reach the sink, or that names an unknown one. */
export const confirmationsWarnings = (
  catalog: Catalog,
  sink: SinkDefinition,
  planned = NOTHING_PLANNED,
): ReadonlyArray<string> => {
  const { confirmations } = sink
  if (typeof confirmations !== "object") return []
  const networks = networksOf(catalog, planned)
  const unnamed = [...networks].filter((id) => !Object.hasOwn(confirmations, id))
  const lacking = networksWithoutConfirmations(catalog, sink, planned)
  const unknown = Object.keys(confirmations).filter((id) => !networks.has(id))
  return [
    ...lacking.map(
      (id) =>
        `its confirmations have no value for the network "${id}", so it gets no match from there; add one. With 0 it does not wait there, which is unsafe for a ledger`,
    ),
    ...unknown.map((id) => {
      const meant = nearest(id, unnamed)
      const advice = meant === undefined ? "" : `; did you mean "${meant}"?`
      return `its confirmations name the network ${JSON.stringify(id)}, which does not exist${advice}`
    }),
  ]
}

/** Rewords the refusal of `confirmations` inside a sink's `config`. A network has the key there, so it is an easy slip. */
export const withMisplacedConfirmations = (problem: Problem): Problem =>
  problem.path === "config.confirmations"
    ? { ...problem, message: `${problem.message}. To let the sink wait, write confirmations beside config` }
    : problem
