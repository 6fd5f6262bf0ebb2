import { Migration } from "@mikro-orm/migrations"
import { dialectOf, type Statements } from "./dialect.ts"

export const statements: Statements = ({ text, keyed }) => [
  `create table set_aside_payments (
    payment_id ${text} not null,
    monitor ${text} not null,
    network ${text} not null,
    code ${text} not null,
    state ${text} not null,
    recipient ${text},
    recipient_lists ${text} not null,
    is_moved integer not null,
    primary_pos bigint not null,
    secondary_pos bigint not null,
    match_id ${text} not null,
    primary key (payment_id, monitor)
  )${keyed}`,
  "create index set_aside_payments_block on set_aside_payments (network, primary_pos)",
  "create index set_aside_payments_recipient on set_aside_payments (recipient)",
  `create table ended_definitions (
    network ${text} not null,
    number bigint not null,
    definition ${text} not null,
    revision ${text} not null,
    ledgers ${text} not null,
    recipient_lists ${text} not null,
    changed_at bigint not null,
    next_primary bigint not null,
    head bigint,
    primary key (network, number)
  )${keyed}`,
  "alter table list_entries add column forgets integer not null default 0",
  "alter table pipelines add column sets_aside_from bigint not null default 0",
]

const MARKS = "select 1 from list_marks m where m.network in (select id from networks) and m.seq = list_entries.seq"

/**
 * Finds the removals that had `afterHead`. With true, their marks are fixed. With false, they have recorded no head, although
 * an earlier change of their list has. Releases before 0.13.0 recorded none at all, so their removals are remembered.
 */
const FORGET = `update list_entries set forgets = 1 where kind = 'remove' and (
  exists (${MARKS} and m.adds_from > m.removes_from)
  or not exists (${MARKS} and m.changed_at is not null) and seq > (
    select first.seq from (
      select e.list, min(e.seq) as seq from list_marks h join list_entries e on e.seq = h.seq
      where h.changed_at is not null group by e.list
    ) first where first.list = list_entries.list))`

/** Adds the payments that are set aside. Those in blocks that were already read may have been settled by hand. */
export class SetAside extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
    this.addSql(FORGET)
    this.addSql("update pipelines set sets_aside_from = minted_primary + 1 where minted_primary is not null")
  }
}
