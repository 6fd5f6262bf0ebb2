import type { Statements } from "../dialect.ts"

/**
 * Adds the tables of known actions and applied matches, and the columns for `oneAtATime`.  `held_key` is the key of a
 * running delivery. A waiting delivery that found its key held has it in `awaited_key`, which moves it out of the way
 * of the action's other deliveries.
 */
export const actionDeliveries: Statements = ({ text, keyed, entryKey }) => [
  `alter table blockwatcher_action_deliveries add column held_key ${text}`,
  `alter table blockwatcher_action_deliveries add column awaited_key ${text}`,
  `create index blockwatcher_action_deliveries_waiting
    on blockwatcher_action_deliveries (action, awaited_key, due${entryKey("pk")}) where state = 'waiting'`,
  `create table blockwatcher_known_actions (
    action ${text} not null, type ${text} not null, known_until bigint not null, primary key (action, type)
  )${keyed}`,
  `create table blockwatcher_applied_matches (
    action ${text} not null,
    match_id ${text} not null,
    delivery_pk bigint not null,
    life bigint not null,
    encoding bigint,
    payload ${text},
    primary key (action, match_id)
  )`,
]
