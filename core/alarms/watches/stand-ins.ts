/*
 * A stand-in is a monitor with default values that an address derives for its controller. Once a watch lists that
 * controller, its own choices decide whether the monitor exists, and what it matches.
 */
import type { WatchTable } from "../../definitions/watches/watch-table.ts"
import { addressKey } from "../../model/watch.ts"

export type StandIn = {
  /** The controller's canonical address. */
  readonly controller: string
  /**
   * - `active`: no watch lists the controller, so the address writes the monitor.
   * - `shared`: the controller writes it. The address still has it, so that it goes on if the controller is removed.
   * - `withdrawn`: the controller has no such monitor.
   */
  readonly status: "active" | "shared" | "withdrawn"
}

/** The status that a stand-in must have now. One that runs goes on until its listed controller has been inspected. */
export const standInStatus = (
  watches: WatchTable,
  network: string,
  id: string,
  controller: string,
): StandIn["status"] => {
  const key = addressKey({ network, address: controller })
  if (!watches.addresses.has(key)) return "active"
  const derivation = watches.derivations.get(key)
  const isWanted = derivation?.inspectedAt == null ? watches.isDerived(id) : derivation.monitors.includes(id)
  return isWanted ? "shared" : "withdrawn"
}
