import { Schema } from "effect"

/**
 * One reason why an input was refused. `path` is the field (`selector.event`, `sinks.0`; empty for the whole input).
 * `message` says what was found and what is accepted, and never contains a secret.
 */
export const Problem = Schema.Struct({
  path: Schema.String,
  message: Schema.String,
  /** In a CEL expression: where the wrong part starts, in UTF-16 code units from 0. */
  start: Schema.optionalKey(Schema.Int),
  /** Where the wrong part ends, exclusive. It equals `start` where something is missing. */
  end: Schema.optionalKey(Schema.Int),
})
export type Problem = typeof Problem.Type & {
  /** Set on a placeholder: the number of further problems that it stands for, which are not shown. */
  readonly omitted?: number
}

export const problemText = ({ path, message }: Problem): string => (path === "" ? message : `${path}: ${message}`)

/** All problems in one line. */
export const problemsText = (problems: ReadonlyArray<Problem>): string => problems.map(problemText).join("; ")

/** @internal Prefixes the path of each problem. */
export const under = (prefix: string, problems: ReadonlyArray<Problem>): ReadonlyArray<Problem> =>
  problems.map((problem) => ({ ...problem, path: problem.path === "" ? prefix : `${prefix}.${problem.path}` }))

/** @internal How many problems of one input are shown. A wrong file can have a million. */
export const MAX_PROBLEMS = 20

/** Stands for problems that are not shown. */
export const moreProblems = (count: number): Problem => ({
  path: "",
  message: `${count} more ${count === 1 ? "problem is" : "problems are"} not shown`,
  omitted: count,
})

/** @internal The first problems and a count of the rest. The parts of an input may have been shortened already. */
export const firstProblems = (problems: ReadonlyArray<Problem>): ReadonlyArray<Problem> => {
  if (problems.length <= MAX_PROBLEMS) return problems
  if (problems.length === MAX_PROBLEMS + 1 && problems.at(-1)!.omitted !== undefined) return problems
  const shown: Array<Problem> = []
  let rest = 0
  for (const problem of problems) {
    if (problem.omitted === undefined && shown.length < MAX_PROBLEMS) shown.push(problem)
    else rest += problem.omitted ?? 1
  }
  return [...shown, moreProblems(rest)]
}
