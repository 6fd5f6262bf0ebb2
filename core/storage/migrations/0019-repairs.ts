import { Migration } from "@mikro-orm/migrations"
import { type Cursor, isAfter, MAX_SECONDARY } from "../../model/cursor.ts"
import { dialectOf, type Statements } from "./dialect.ts"
import { undo } from "./undo.ts"

/** Adds the storage that operations/pruned-ranges.ts and operations/rereads.ts need for repairs. */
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

/** Selects the networks that have not reached an addition after the head. Release c8cbbf5 would let it count at once. */
const BEFORE_BOUNDARY = `select m.network, max(m.adds_from) - 1 as head from list_marks m
  join list_entries e on e.seq = m.seq left join pipelines p on p.network = m.network
  where e.kind = 'add' and m.adds_from > m.removes_from and (
    (coalesce(p.minted_primary, -1), coalesce(p.minted_secondary, 0)) < (m.adds_from - 1, ${MAX_SECONDARY})
    or exists (select 1 from invalidations i
      where i.network = m.network and (i.from_primary, i.from_secondary) < (m.adds_from - 1, ${MAX_SECONDARY})))
  group by m.network order by m.network`

/** The records of evm-rpc that stand for a page of deferrals. */
const PAGES = `select r.network, r.value, p.minted_primary, p.minted_secondary from source_records r
  join pipelines p on p.network = r.network where r.record_key = 'deferred' and r.value like '["%","page %'`

interface Deferral {
  readonly interest: string
  readonly revision: string | null
  readonly cursor: Cursor
  readonly hash: string
  readonly size: number
}

/** Adds what a backfill needs to prove that a sink lacks a match. */
export class Repairs extends Migration {
  override up(): void {
    for (const statement of statements(dialectOf(this.driver))) this.addSql(statement)
  }

  /** Writes a record for each deferral of a page, because release c8cbbf5 knows no pages. */
  async #unpackDeferrals(): Promise<void> {
    for (const { network, value, minted_primary, minted_secondary } of await this.execute(PAGES)) {
      const key = `deferred ${JSON.parse(value)[1]}`
      const [page] = await this.execute("select value from source_answers where network = ? and answer_key = ?", [
        network,
        key,
      ])
      // Its record stays, so that release c8cbbf5 reports a skipped block.
      if (page === undefined) continue
      // A page keeps what a rollback has orphaned until the source runs again.
      const minted = { primary: Number(minted_primary), secondary: Number(minted_secondary) }
      const records = (JSON.parse(page["value"]) as ReadonlyArray<Deferral>)
        .filter(({ cursor }) => !isAfter(cursor, minted))
        .map(({ interest, revision, cursor: { primary, secondary }, hash, size }) => [
          network,
          JSON.stringify([interest, revision, hash, secondary, size]),
          primary,
          secondary,
        ])
      await this.execute("delete from source_records where network = ? and record_key = 'deferred' and value = ?", [
        network,
        value,
      ])
      if (records.length === 0) continue
      const rows = records.map(() => "(?, 'deferred', ?, ?, ?)").join()
      await this.execute(`insert into source_records values ${rows} on conflict do nothing`, records.flat())
    }
  }

  override async down(): Promise<void> {
    const waits = (await this.execute(BEFORE_BOUNDARY)).map(
      ({ network, head }) => `network "${network}" has read block ${head}`,
    )
    if (waits.length > 0) {
      throw new Error(
        "the previous release would apply a list's change with afterHead too early, so a payment could match twice. " +
          `Run this version until ${waits.join(" and ")}, then try again`,
      )
    }
    await this.#unpackDeferrals()
    const dialect = dialectOf(this.driver)
    const [least, greatest] = dialect.database === "sqlite" ? ["min", "max"] : ["least", "greatest"]
    // Release c8cbbf5 refuses a backfill in these ranges, but only before the backfill has begun.
    this.addSql(`insert into pruned_ranges as r (network, monitor, period, from_primary, to_primary)
      select network, monitor, period, from_primary, to_primary from pruned_matches where from_primary <= to_primary
      on conflict (network, monitor, period) do update set from_primary = ${least}(r.from_primary, excluded.from_primary),
      to_primary = ${greatest}(r.to_primary, excluded.to_primary)`)
    this.addSql(`update rereads set state = case state when 'running' then 'failed' else state end,
      reason = coalesce(reason, 'the database was downgraded') where request is not null and state in ('running', 'done')`)
    this.addSql(`update matches set late = 1 where late = 2`)
    for (const statement of undo(statements(dialect))) this.addSql(statement)
  }
}
