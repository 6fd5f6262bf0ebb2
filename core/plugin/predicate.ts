import { parse } from "../rules/predicate/syntax.ts"

/**
 * Says what is wrong with the syntax of a predicate, or returns null. A plugin checks a user's text before it joins
 * that to its own, because `a) || (b` would be valid between parentheses.
 *
 * @internal
 */
export const predicateSyntaxProblem = (source: string): string | null => {
  const parsed = parse(source, { name: "the predicate", instead: "leave it out" })
  return "problem" in parsed ? parsed.problem.message : null
}
