import { Migration } from "@mikro-orm/migrations"
import { revisionOf } from "../../model/canonical.ts"
import { MatchIndex } from "../../model/match-index.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { type RouteDefinition, sinksOfRoutes, withRoutedSinks } from "../../model/routing.ts"
import { dialectOf, type Statements } from "./dialect.ts"
import { undo } from "./undo.ts"
import { removeWording } from "./without-wording.ts"

export const statements: Statements = ({ text }) =>
  ["routes", "silences"].map(
    (table) =>
      `create table ${table} (id ${text} not null primary key, definition ${text} not null, revision ${text} not null)`,
  )

/** Adds routes and silences. */
export class Routes extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }

  /**
   * Gives each monitor the sinks that it reaches now, and drops routes and silences. The releases up to b9a265bb
   * require `sinks` and know no routes.
   */
  override async down(): Promise<void> {
    const routes = new MatchIndex(await this.#definitions<RouteDefinition>("routes"), sinksOfRoutes)
    for (const monitor of await this.#definitions<MonitorDefinition>("monitors")) {
      const sinks = withRoutedSinks(routes.of(monitor), monitor)
      if (sinks.length === monitor.sinks?.length) continue
      const definition = { ...monitor, sinks }
      await this.execute("update monitors set definition = ?, revision = ? where id = ?", [
        JSON.stringify(definition),
        revisionOf(definition),
        monitor.id,
      ])
    }
    // Only now, because routes select monitors by severity and labels.
    await removeWording((sql, values) => this.execute(sql, values))
    // So that the files are applied again after the next upgrade.
    this.addSql("delete from seeds where kind in ('route', 'silence')")
    for (const statement of undo(statements(dialectOf(this.driver)))) this.addSql(statement)
  }

  async #definitions<D>(table: string): Promise<ReadonlyArray<D>> {
    const rows = await this.execute(`select definition from ${table}`)
    return rows.map((row) => JSON.parse(row["definition"]))
  }
}
