import type { Statements } from "../dialect.ts"

export const gates: Statements = () => []
