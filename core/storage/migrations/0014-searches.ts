import { Migration } from "@mikro-orm/migrations"
import { dialectOf, type Statements } from "./dialect.ts"
import { undo } from "./undo.ts"

/** See operations/match-search.ts and operations/open-alerts.ts. */
export const statements: Statements = () => [
  // Ids are hashes. Within a span of rows, a mint changes a few recent pages instead of one random page per match.
  `create index matches_id on matches ((pk / 16384), (substr(id, 1, 8)))`,
  // Event times are not in the order of the feed, so each span of positions is asked for them.
  `create index matches_time on matches (network, (position / 8192), event_time, position) where position is not null`,
  // No firing row expires. The condition keeps PostgreSQL from using this index for the statements of one series.
  `create index alert_states_open on alert_states (network, primary_pos, secondary_pos, series, gate_key)
    where status = 'firing' and expires is null`,
  `create index alert_series_monitor on alert_series (monitor)`,
  `create index alert_series_backfill on alert_series (network) where end_reason = 'backfill_ended'`,
]

/** Adds the indexes that find matches by id and time, and the open alerts. */
export class Searches extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }

  override down(): void {
    for (const statement of undo(statements(dialectOf(this.driver)))) this.addSql(statement)
  }
}
