import type { Statements } from "../dialect.ts"

export const stateAnswers: Statements = ({ text }) => [
  `create table source_answers (
    network ${text} not null,
    answer_key ${text} not null,
    primary_pos bigint not null,
    hash ${text} not null,
    kept_until bigint not null,
    value ${text} not null,
    primary key (network, answer_key, primary_pos, hash)
  )`,
  "create index source_answers_kept on source_answers (network, kept_until)",
  `alter table monitors add column skipped ${text}`,
]
