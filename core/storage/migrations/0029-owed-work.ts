import { Migration } from "@mikro-orm/migrations"
import { Predicate } from "effect"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { Derivation } from "../../model/watch.ts"
import { UNAUDITED_KEY } from "../../plugin/contract/batch.ts"
import type { SkippedRange } from "../stored.ts"

/**
 * Changes no table. It keeps 0.6.0 from opening or sharing a database with work that it would misread, such as matches
 * that wait for their network's confirmations.
 */
export class OwedWork extends Migration {
  override up(): void {}

  /** Removes what 0.6.0 can do without. backup/owed-work.ts refuses the rest. */
  override async down(): Promise<void> {
    await this.#forgetAuditPositions()
    await this.#forgetUnsampledGaps()
    await this.#forgetInspections()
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

  /**
   * Removes the stored inspections, which may name kinds of contracts that 0.6.0 lacks. That release inspects an address
   * again when it needs one. It can run all derived monitors, so they stay.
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
