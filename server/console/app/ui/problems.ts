import type { Problem } from "../api/request.ts"

/** Whether a problem is at a path or below it. */
export const isAt = ({ path }: Problem, field: string): boolean => path === field || path.startsWith(`${field}.`)

/** The problems at and below a path, with paths that start there. */
export const problemsUnder = (problems: ReadonlyArray<Problem>, field: string): ReadonlyArray<Problem> =>
  problems
    .filter((problem) => isAt(problem, field))
    .map((problem) => ({ ...problem, path: problem.path.slice(field.length + 1) }))

export const problemsText = (problems: ReadonlyArray<Problem>): string | undefined =>
  problems.length === 0
    ? undefined
    : problems.map(({ path, message }) => (path === "" ? message : `${path}: ${message}`)).join("; ")

/** The `error` of the field at a path. */
export const errorAt = (problems: ReadonlyArray<Problem>, field: string): string | undefined =>
  problemsText(problemsUnder(problems, field))
