import { Schema } from "effect"

/**
 * One reason why an input was refused. `path` is the field (`selector.event`, `sinks.0`; empty for the whole input).
 * `message` says what was found and what is accepted, and never contains a secret.
 */
export const Problem = Schema.Struct({ path: Schema.String, message: Schema.String })
export type Problem = typeof Problem.Type

/** Prefixes the path of each problem. */
export const under = (prefix: string, problems: ReadonlyArray<Problem>): ReadonlyArray<Problem> =>
  problems.map(({ path, message }) => ({ path: path === "" ? prefix : `${prefix}.${path}`, message }))
