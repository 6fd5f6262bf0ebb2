import { Migration } from "@mikro-orm/migrations"
import { Predicate, Record } from "effect"
import type { MonitorDefinition, NetworkDefinition } from "../../model/resource.ts"
import type { Derivation } from "../../model/watch.ts"
import { UNAUDITED_KEY } from "../../plugin/contract/batch.ts"
import { PASSED_WAIT_KEY } from "../operations/unconfirmed.ts"
import type { SkippedRange } from "../stored.ts"
import { queueOf, type Removal, removeMonitor, stateOf } from "./0027-waiting-calls.ts"

/** Whether a monitor follows the calls that wait in an AccessManager. Release 0.6.0 cannot run it. */
export const isOfAccessManager = (monitor: MonitorDefinition): boolean => queueOf(monitor)?.queue === "access-manager"

/** Finds the derived monitors that the way back to 0.6.0 removes. */
export const accessManagerRemovalsIn = (
  monitors: ReadonlyArray<MonitorDefinition>,
  derivations: ReadonlyArray<Derivation>,
): ReadonlyArray<Removal> => {
  const derived = new Set(derivations.flatMap((derivation) => derivation.monitors))
  return monitors
    .filter((monitor) => derived.has(monitor.id) && isOfAccessManager(monitor))
    .map((monitor) => ({ monitor, successor: null }))
}

/** Takes monitors out of a derivation. Its address is then inspected at once, so the next upgrade derives them again. */
const withoutMonitors = (derivation: Derivation, removed: ReadonlySet<string>): object => {
  const isKept = (id: string) => !removed.has(id)
  const state = stateOf(derivation)
  return {
    ...derivation,
    monitors: derivation.monitors.filter(isKept),
    since: Record.filter(derivation.since ?? {}, (_, id) => isKept(id)),
    replaced: derivation.replaced?.filter(isKept),
    ofControllers: derivation.ofControllers?.filter(isKept),
    state: { ...state, monitors: Record.filter(state.monitors ?? {}, (_, id) => isKept(id)), recheckAt: 0 },
  }
}

/**
 * Changes no table. It keeps 0.6.0 from opening or sharing a database with work that it would misread, such as matches
 * that wait for their network's confirmations.
 */
export class OwedWork extends Migration {
  /** Marks the changes of control that a silence of 0.6.0 holds back, so that its end sends them. */
  override async up(): Promise<void> {
    const held = "status = 'held' and value = 'true' and alert_key is null"
    const notes = await this.execute(`select distinct monitor from receipts where ${held}`)
    if (notes.length === 0) return
    const rows = await this.execute("select derivation from derivations")
    const derivations = rows.map((row): Derivation => JSON.parse(row["derivation"]))
    for (const { monitor } of notes) {
      const revealsControl = (derivation: Derivation) =>
        derivation.monitors.includes(monitor) && stateOf(derivation).monitors?.[monitor]?.reveals === "control"
      if (derivations.some(revealsControl))
        await this.execute(`update receipts set value = 'control' where ${held} and monitor = ?`, [monitor])
    }
  }

  /** Removes what 0.6.0 can do without. backup/owed-work.ts refuses the rest. */
  override async down(): Promise<void> {
    await this.#forgetAuditPositions()
    await this.#forgetUnsampledGaps()
    await this.#removeAccessManagerMonitors()
    await this.#forgetInspections()
    // Release 0.6.0 would keep this record while it reads with fewer confirmations.
    await this.execute("delete from source_records where record_key = ?", [PASSED_WAIT_KEY])
    // Release 0.6.0 knows a change of control that a silence holds back only as a critical match, which it lists.
    await this.execute("update receipts set value = 'true' where status = 'held' and value = 'control'")
  }

  /** Removes where each audit stands. Release 0.6.0 would not move it, and the next upgrade would report the blocks since. */
  async #forgetAuditPositions(): Promise<void> {
    for (const { definition } of await this.execute("select definition from networks")) {
      const { id, module } = JSON.parse(definition) as NetworkDefinition
      if (module !== "evm-rpc") continue
      await this.execute("delete from source_records where network = ? and record_key in (?, 'audit')", [
        id,
        UNAUDITED_KEY,
      ])
    }
  }

  /** Removes the ranges of the fault `gap_unsampled`, which 0.6.0 would take for lasting skips of each monitor. */
  async #forgetUnsampledGaps(): Promise<void> {
    for (const { id, skipped } of await this.execute(
      "select id, skipped from monitors where skipped like '%gap_unsampled%'",
    )) {
      const kept = (JSON.parse(skipped) as ReadonlyArray<SkippedRange>).filter(({ code }) => code !== "gap_unsampled")
      await this.execute("update monitors set skipped = ? where id = ?", [JSON.stringify(kept), id])
    }
  }

  /** Removes the derived monitors of AccessManagers' queues. backup/unreadable.ts refuses those that users have declared. */
  async #removeAccessManagerMonitors(): Promise<void> {
    const monitors = await this.execute("select definition from monitors order by id")
    const rows = await this.execute("select id, derivation from derivations")
    const derivations = new Map(rows.map((row): [string, Derivation] => [row["id"], JSON.parse(row["derivation"])]))
    const removals = accessManagerRemovalsIn(
      monitors.map((row) => JSON.parse(row["definition"])),
      [...derivations.values()],
    )
    for (const { monitor } of removals) await removeMonitor(this, monitor)
    const removed = new Set(removals.map(({ monitor }) => monitor.id))
    for (const [id, derivation] of derivations) {
      if (!derivation.monitors.some((monitor) => removed.has(monitor))) continue
      const earlier = JSON.stringify(withoutMonitors(derivation, removed))
      await this.execute("update derivations set derivation = ? where id = ?", [earlier, id])
    }
  }

  /**
   * Removes the stored inspections, which may name kinds of contracts that 0.6.0 lacks. That release inspects an address
   * again when it needs one. It can run the other derived monitors, so they stay.
   */
  async #forgetInspections(): Promise<void> {
    for (const row of await this.execute("select id, derivation from derivations")) {
      const derivation = JSON.parse(row["derivation"]) as Derivation
      if (!Predicate.isObject(derivation.state)) continue
      const earlier = JSON.stringify({ ...derivation, state: { ...derivation.state, findings: null } })
      await this.execute("update derivations set derivation = ? where id = ?", [earlier, row["id"]])
    }
  }
}
