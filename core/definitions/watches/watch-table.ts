import { addressKey, type Derivation, type WatchedAddress } from "../../model/watch.ts"
import type { StoredWatch } from "../../storage/stored.ts"

/** One address of one watch. `address` is in its canonical form. */
export type DerivingAddress = Pick<Derivation, "watch" | "network" | "address">

export interface WatchEntry extends DerivingAddress {
  /** The entry as the watch defines it. */
  readonly written: WatchedAddress
}

export const entriesOf = ({ definition, canonical }: StoredWatch): ReadonlyArray<WatchEntry> =>
  definition.addresses.map((written, i) => ({
    watch: definition.id,
    network: written.network,
    address: canonical[i]!,
    written,
  }))

export interface WatchUpdate {
  readonly watches?: ReadonlyArray<StoredWatch> | undefined
  readonly deleteWatches?: Iterable<string> | undefined
  readonly derivations?: ReadonlyArray<Derivation> | undefined
  /** The `addressKey` of each derivation to delete. */
  readonly deleteDerivations?: ReadonlyArray<string> | undefined
}

/** The watches, and what was derived for their addresses. */
export class WatchTable {
  readonly #all = new Map<string, StoredWatch>()
  readonly #addresses = new Map<string, WatchEntry>()
  readonly #derivations = new Map<string, Derivation>()
  /** By monitor, the keys of the derivations that list it. */
  readonly #owners = new Map<string, Set<string>>()
  readonly all: ReadonlyMap<string, StoredWatch> = this.#all
  /** The addresses of all watches, by their `addressKey`. */
  readonly addresses: ReadonlyMap<string, WatchEntry> = this.#addresses
  /**
   * The derivations, by the `addressKey` of their address. An address that release 0.5.0 stored has none until
   * it is inspected.
   */
  readonly derivations: ReadonlyMap<string, Derivation> = this.#derivations
  /** Increases whenever a watch or a derivation changes. */
  changes = 0

  /** The addresses that derive a monitor. It is an ordinary monitor if there are none. */
  ownersOf(monitor: string): ReadonlyArray<DerivingAddress> {
    return [...(this.#owners.get(monitor) ?? [])].toSorted().map((key) => {
      const { watch, network, address } = this.#derivations.get(key)!
      return { watch, network, address }
    })
  }

  /** The watched addresses whose controller a monitor watches. */
  controlledThrough(monitor: string): ReadonlyArray<string> {
    return this.ownersOf(monitor).flatMap((owner) =>
      this.#derivations.get(addressKey(owner))!.ofControllers?.includes(monitor) ? owner.address : [],
    )
  }

  /** The primary after which a new monitor must judge. It counts only until the monitor has taken effect. */
  sinceOf(monitor: string): number | undefined {
    for (const key of this.#owners.get(monitor) ?? []) {
      const since = this.#derivations.get(key)!.since?.[monitor]
      if (since !== undefined) return since
    }
    return undefined
  }

  /** Whether a monitor never pages and its errors are no faults, because a stranger may be able to break it at will. */
  onlyWarns(monitor: string): boolean {
    const keys = this.#owners.get(monitor)
    return keys !== undefined && keys.values().every((key) => this.#derivations.get(key)!.warnsOnly?.includes(monitor))
  }

  isDerived(monitor: string): boolean {
    return this.#owners.has(monitor)
  }

  change({ watches = [], deleteWatches = [], derivations = [], deleteDerivations = [] }: WatchUpdate): void {
    const replaced = [...deleteWatches, ...watches.map(({ definition }) => definition.id)]
    if (replaced.length + derivations.length + deleteDerivations.length === 0) return
    this.changes++
    for (const id of replaced) {
      const before = this.#all.get(id)
      for (const entry of before ? entriesOf(before) : []) this.#addresses.delete(addressKey(entry))
      this.#all.delete(id)
    }
    for (const watch of watches) {
      this.#all.set(watch.definition.id, watch)
      for (const entry of entriesOf(watch)) this.#addresses.set(addressKey(entry), entry)
    }
    for (const key of [...deleteDerivations, ...derivations.map(addressKey)]) {
      for (const monitor of this.#derivations.get(key)?.monitors ?? []) {
        const owners = this.#owners.get(monitor)
        if (owners?.delete(key) && owners.size === 0) this.#owners.delete(monitor)
      }
      this.#derivations.delete(key)
    }
    for (const derivation of derivations) {
      const key = addressKey(derivation)
      this.#derivations.set(key, derivation)
      for (const id of derivation.monitors) this.#owners.getOrInsertComputed(id, () => new Set()).add(key)
    }
  }
}
