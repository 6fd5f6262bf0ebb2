import type { Statements } from "../dialect.ts"

export const stateAnswers: Statements = () => []
