import { Migration } from "@mikro-orm/migrations"
import { noteRetractionSql, subjectsOf } from "../retracted-payments.ts"
import { dialectOf, type Statements } from "./dialect.ts"

/** The new columns of events and their deliveries, which a program's own database needs too. */
export const repeatColumns: Statements = ({ text }) => [
  `alter table blockwatcher_events add column origin ${text}`,
  `alter table blockwatcher_events add column doubt ${text}`,
  "alter table blockwatcher_action_deliveries add column has_row_key integer",
  "alter table blockwatcher_action_deliveries add column doubted_in bigint",
  `alter table blockwatcher_handled_deliveries add column payload_hash ${text}`,
]

/** Lets the deliveries of 0.12.0 keep their idempotency keys, because it may have paid them, also after a backup. */
export const KEEP_ROW_KEYS = "update blockwatcher_action_deliveries set has_row_key = 1 where state <> 'succeeded'"

export const statements: Statements = (dialect) => [
  ...repeatColumns(dialect),
  `create table blockwatcher_retracted_payments (
    subject ${dialect.text} not null,
    action ${dialect.text} not null,
    match_id ${dialect.text} not null,
    delivery_pk bigint not null,
    primary key (subject, action)
  )${dialect.keyed}`,
]

/** A delivery that 0.12.0 has parked after a restore must run when it is retried. */
const NOTE_PARKED = `update blockwatcher_action_deliveries
  set doubted_in = (select value from counters where name = 'generation') where code = 'restored'`

const RETRACTIONS = `select e.id, e.match_id, coalesce(e.payload, m.payload) as payload from blockwatcher_events e
  left join matches m on m.pk = e.match_pk where e.kind = 'retracted' order by e.seq`

/** Adds what keeps a payout from being repeated after a reorg, rewind or restore. */
export class Repeats extends Migration {
  override async up(): Promise<void> {
    for (const statement of [...statements(dialectOf(this.driver)), KEEP_ROW_KEYS, NOTE_PARKED])
      await this.execute(statement)
    for (const { id, match_id: matchId, payload } of await this.execute(RETRACTIONS))
      for (const subject of subjectsOf(payload))
        await this.execute(noteRetractionSql("?", "?", "?"), [subject, matchId, id])
  }
}
