import type { Statements } from "../dialect.ts"

export const gates: Statements = ({ text, database }) => [
  `alter table gate_hits add column amount ${text}`,
  `drop index gate_hits_time`,
  // SQLite adds up the hits of a `sum` on the event loop, so it must not visit their rows.
  ...(database === "sqlite"
    ? [
        `create index gate_hits_amount on gate_hits (monitor, revision, gate_key, event_time, amount)
      where consumed = 0 and amount is not null`,
      ]
    : []),
  `create table alert_series (
    network ${text} not null,
    series bigint not null,
    monitor ${text} not null,
    revision ${text} not null,
    expects_keys integer not null,
    list_version bigint not null default 0,
    end_reason ${text},
    end_primary bigint,
    primary key (network, series)
  )`,
  // `last` is the later of the row's cursor and `seen`. `expires` is the last primary in which the row matters.
  `create table alert_states (
    network ${text} not null,
    series bigint not null,
    gate_key ${text} not null,
    primary_pos bigint not null,
    secondary_pos bigint not null,
    seen_primary bigint not null,
    seen_secondary bigint not null,
    since bigint,
    opened ${text},
    firing ${text},
    status ${text} not null,
    last_primary bigint not null,
    last_secondary bigint not null,
    expires bigint,
    primary key (network, series, gate_key, primary_pos, secondary_pos)
  )`,
  `create index alert_states_waiting on alert_states (network, series, since, gate_key) where status = 'waiting'`,
  `create index alert_states_firing on alert_states (network, series, primary_pos, secondary_pos) where status = 'firing'`,
  `create index alert_states_last on alert_states (network, last_primary, last_secondary)`,
  `create index alert_states_expires on alert_states (network, expires) where expires is not null`,
]
