import { Migration } from "@mikro-orm/migrations"
import { dialectOf, type Statements } from "./dialect.ts"

export const statements: Statements = ({ text, keyed }) => [
  `create table open_streams (
    network ${text} not null,
    reader ${text} not null,
    monitors ${text} not null,
    lineage ${text},
    definitions ${text},
    since bigint not null,
    held_position bigint,
    scanned_primary bigint,
    last_primary bigint,
    open_until bigint not null,
    primary key (network, reader)
  )${keyed}`,
  `create table deleted_feeds (
    network ${text} not null,
    monitor ${text} not null,
    position bigint not null,
    primary key (network, monitor)
  )${keyed}`,
  "alter table monitors add column first_missed_to bigint",
  "alter table pipelines add column confirmed_head bigint",
]

/**
 * Adds the Streams that are open, what the feeds of deleted networks held, what monitors missed before backfills, and the head
 * that a network knew of at its last commit.
 */
export class Streams extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }
}
