import { Migration } from "@mikro-orm/migrations"
import { dialectOf, type Statements } from "./dialect.ts"
import { undo } from "./undo.ts"

/** See operations/pruned-ranges.ts and operations/rereads.ts. */
export const statements: Statements = ({ text }) => [
  `create table pruned_matches (
    network ${text} not null,
    monitor ${text} not null,
    period bigint not null,
    from_primary bigint not null,
    to_primary bigint not null,
    details ${text} not null,
    primary key (network, monitor, period)
  )`,
  `create index matches_unlisted on matches (network, pk) where coalesce(position, ended_position) is null`,
  `alter table rereads add column request ${text}`,
  `alter table rereads add column withheld ${text}`,
]

/** Adds what a backfill needs to prove that a sink lacks a match. */
export class Repairs extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }

  override down(): void {
    const dialect = dialectOf(this.driver)
    const [least, greatest] = dialect.database === "sqlite" ? ["min", "max"] : ["least", "greatest"]
    // The earlier release refuses a backfill in these ranges, but only before the backfill has begun.
    this.addSql(`insert into pruned_ranges as r (network, monitor, period, from_primary, to_primary)
      select network, monitor, period, from_primary, to_primary from pruned_matches where true
      on conflict (network, monitor, period) do update set from_primary = ${least}(r.from_primary, excluded.from_primary),
      to_primary = ${greatest}(r.to_primary, excluded.to_primary)`)
    this.addSql(`update rereads set state = case state when 'running' then 'failed' else state end,
      reason = coalesce(reason, 'the database was downgraded') where request is not null and state in ('running', 'done')`)
    this.addSql(`update matches set late = 1 where late = 2`)
    for (const statement of undo(statements(dialect))) this.addSql(statement)
  }
}
