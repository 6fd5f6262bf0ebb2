import type { Statements } from "../dialect.ts"

export const providerCalls: Statements = ({ text }) => [
  `alter table blockwatcher_provider_calls add column idempotency_key ${text}`,
]
