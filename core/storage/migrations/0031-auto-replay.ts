import { Migration } from "@mikro-orm/migrations"
import { dialectOf, type Statements } from "./dialect.ts"

/**
 * Adds `auto_replay`, which is 1 or null. Existing dead letters keep a null, and so stay with the operator, who may have
 * credited them by hand.
 */
export const statements: Statements = () => [
  `alter table deliveries add column auto_replay integer`,
  `create index deliveries_auto_replay on deliveries (network, sink, died) where auto_replay = 1`,
]

/** Marks the dead letters of payments that are replayed automatically. */
export class AutoReplay extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }
}
