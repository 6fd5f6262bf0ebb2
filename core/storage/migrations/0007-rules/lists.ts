import type { Statements } from "../dialect.ts"

export const lists: Statements = () => []
