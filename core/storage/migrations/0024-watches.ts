import { Migration } from "@mikro-orm/migrations"
import { Struct } from "effect"
import { NOTICE_SLOT } from "../operations/fault-alerts.ts"
import { dialectOf, type Statements } from "./dialect.ts"
import { undo } from "./undo.ts"
import { rewriteDefinitions } from "./without-wording.ts"

export const statements: Statements = ({ text }) => [
  `create table watches (
    id ${text} not null primary key,
    definition ${text} not null,
    revision ${text} not null,
    canonical ${text} not null
  )`,
  `create table derivations (id ${text} not null primary key, derivation ${text} not null)`,
]

/** Adds watches, and what was derived for their addresses. */
export class Watches extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }

  /**
   * Drops the watches. Their derived monitors stay, as ordinary ones. A silence that would be wider or earlier without
   * its new keys is deleted.
   */
  override async down(): Promise<void> {
    for (const { id, definition } of await this.execute("select id, definition from silences")) {
      const { from, match } = JSON.parse(String(definition))
      if ((from ?? match?.watches ?? match?.addresses) !== undefined)
        await this.execute("delete from silences where id = ?", [id])
    }
    await rewriteDefinitions((sql, values) => this.execute(sql, values), {
      routes: (route) => Struct.omit(route, ["faultSeverity"]),
    })
    // So that the files are applied again after the next upgrade.
    this.addSql("delete from seeds where kind = 'watch'")
    this.addSql(`delete from blockwatcher_fault_alerts where slot like '${NOTICE_SLOT}%'`)
    for (const statement of undo(statements(dialectOf(this.driver)))) this.addSql(statement)
  }
}
