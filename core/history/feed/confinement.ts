import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"

/**
 * All that a reader may know of, if it is confined to some monitors: those monitors, and their networks. Nothing else
 * may appear in its items, positions, errors or warnings.
 */
export class Confinement {
  readonly monitors: ReadonlySet<string>
  readonly #table: MonitorTable
  readonly #networks = new Set<string>()
  /** The table's `puts` when the networks were last looked up. */
  #puts = -1

  constructor(monitors: ReadonlyArray<string>, table: MonitorTable) {
    this.monitors = new Set(monitors)
    this.#table = table
  }

  /**
   * The networks that the monitors have watched since the reader began. None is ever removed, so that a subscriber still
   * gets the last items of a monitor that is deleted.
   */
  get networks(): ReadonlySet<string> {
    if (this.#puts === this.#table.puts) return this.#networks
    this.#puts = this.#table.puts
    for (const id of this.monitors) {
      const network = this.#table.get(id)?.stored.definition.network
      if (network !== undefined) this.#networks.add(network)
    }
    return this.#networks
  }
}

export const confinementOf = (
  confinedTo: ReadonlyArray<string> | undefined,
  table: MonitorTable,
): Confinement | undefined => (confinedTo === undefined ? undefined : new Confinement(confinedTo, table))

/** The items of the networks that a reader may know of. Without a confinement, that is all of them. */
export const visibleTo = <A extends { readonly network: string }>(
  confinement: Confinement | undefined,
  items: ReadonlyArray<A>,
): ReadonlyArray<A> =>
  confinement === undefined ? items : items.filter(({ network }) => confinement.networks.has(network))
