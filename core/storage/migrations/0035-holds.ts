import { Migration } from "@mikro-orm/migrations"
import { dialectOf, type Statements } from "./dialect.ts"

export const statements: Statements = ({ text, keyed }) => [
  `create table blockwatcher_holds (
    cause ${text} not null primary key,
    began_at bigint not null,
    missing_since bigint,
    holds_payouts integer not null,
    holds_networks integer not null,
    has_read_on integer not null
  )${keyed}`,
  `create table blockwatcher_signs_of_life (
    holder ${text} not null primary key, seen_at bigint not null, has_stopped integer not null
  )${keyed}`,
  `create table blockwatcher_table_ids (
    store ${text} not null, action ${text} not null, table_id ${text} not null, primary key (store, action)
  )${keyed}`,
  "alter table pipelines add column is_held integer not null default 0",
  "alter table pipelines add column resumed_head bigint",
]

/** Adds the hold, and what shows that a database is a copy. The tables start empty, so an upgrade holds nothing. */
export class Holds extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }
}
