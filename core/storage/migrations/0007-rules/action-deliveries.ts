import type { Statements } from "../dialect.ts"

export const actionDeliveries: Statements = () => []
