import type { Statements } from "../dialect.ts"

export const providerCalls: Statements = () => []
