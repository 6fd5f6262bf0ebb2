import { Migration } from "@mikro-orm/migrations"
import { dialectOf, type Statements } from "./dialect.ts"
import { undo } from "./undo.ts"

export const statements: Statements = ({ text }) => [
  `alter table alert_states add column silenced ${text}`,
  `create index alert_states_silenced on alert_states (network, series, silenced, primary_pos, secondary_pos)
    where status = 'firing' and silenced is not null`,
]

/** Adds the sinks that a silence kept an alert from. */
export class Silenced extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }

  override down(): void {
    // Release b9a265bb would retract a silenced delivery, and never prune it.
    this.addSql(`update deliveries set state = 'cancelled' where state = 'silenced'`)
    for (const statement of undo(statements(dialectOf(this.driver)))) this.addSql(statement)
  }
}
