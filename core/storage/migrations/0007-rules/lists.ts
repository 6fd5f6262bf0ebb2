import type { Statements } from "../dialect.ts"

export const lists: Statements = ({ rowKey, text, keyed }) => [
  `create table list_entries (
    seq ${rowKey} not null primary key,
    list ${text} not null,
    kind ${text} not null,
    lines ${text} not null
  )`,
  `create index list_entries_list on list_entries (list, seq)`,
  `create table list_marks (
    network ${text} not null,
    seq bigint not null,
    adds_from bigint not null,
    removes_from bigint not null,
    since bigint,
    is_open integer not null,
    primary key (network, seq)
  )${keyed}`,
]
