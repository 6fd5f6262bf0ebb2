import { Schema } from "effect"

/**
 * One reason why an input was refused. `path` is the field (`selector.event`, `sinks.0`; empty for the whole input).
 * `message` says what was found and what is accepted, and never contains a secret.
 */
export const Problem = Schema.Struct({ path: Schema.String, message: Schema.String })
export type Problem = typeof Problem.Type & {
  /**
   * Marks what an earlier release accepted. The API refuses it in a new or changed definition. In seeds, embedded
   * `resources` and stored definitions it is only a warning.
   */
  readonly tolerated?: true
}

/** Prefixes the path of each problem. */
export const under = (prefix: string, problems: ReadonlyArray<Problem>): ReadonlyArray<Problem> =>
  problems.map((problem) => ({ ...problem, path: problem.path === "" ? prefix : `${prefix}.${problem.path}` }))

/** The problems for which an input is refused. Only a strict check, which is that of the API, counts tolerated ones. */
export const refusalsOf = (problems: ReadonlyArray<Problem>, isStrict: boolean): ReadonlyArray<Problem> =>
  problems.flatMap(({ path, message, tolerated }) => (isStrict || tolerated !== true ? [{ path, message }] : []))
