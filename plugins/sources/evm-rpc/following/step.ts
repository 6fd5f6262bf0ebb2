import type { SourceOutcome } from "../../../../core/plugin/index.ts"

/** The result of a step: the run's outcome, `Advanced` if more may be ready to read, or `Idle`. */
export type Step = SourceOutcome | { readonly _tag: "Advanced" | "Idle"; readonly error: string | null }

export const advanced: Step = { _tag: "Advanced", error: null }
export const idle: Step = { _tag: "Idle", error: null }
