import type { EventShape, Fields } from "../../model/fields.ts"
import type { Problem } from "../../model/problem.ts"
import { compileComparisons } from "./explain-comparisons.ts"
import { PredicateFailure } from "./failure.ts"
import { compileProgram, syntaxProblems } from "./program.ts"
import type { Purpose } from "./types.ts"

export { PredicateFailure }

export interface CompiledPredicate {
  /** Whether the event satisfies the predicate. Throws `PredicateFailure`. */
  readonly evaluate: (fields: Fields) => boolean
  /** The value of each comparison for an event. Compiled at its first use. */
  readonly comparisons: ReturnType<typeof compileComparisons>
  /** What is valid but probably a mistake, with line and column. */
  readonly warnings?: ReadonlyArray<string>
  /** The mistakes that refuse a new or changed monitor, but with which a stored one still runs. */
  readonly tolerated?: ReadonlyArray<Problem>
}

const PURPOSE: Purpose = {
  name: "the predicate",
  instead: "write true, or leave it out, to match everything",
  accepts: ({ kind }) => kind === "bool",
  accepted: "a bool, as in args.value > 100",
}

/** Checks only the syntax of a predicate, which needs no event shape. */
export const predicateSyntax = (source: string): ReadonlyArray<Problem> => syntaxProblems(source, PURPOSE)

/** Compiles a CEL predicate for the events of a selector, or returns every problem with its line and column. */
export const compilePredicate = (
  source: string,
  shape: EventShape,
): CompiledPredicate | { readonly problems: ReadonlyArray<Problem> } => {
  const program = compileProgram(source, shape, PURPOSE, (value) => value as boolean)
  if ("problems" in program) return program
  let compiled: CompiledPredicate["comparisons"] | undefined
  return { ...program, comparisons: (...input) => (compiled ??= compileComparisons(source, shape, PURPOSE))(...input) }
}

/**
 * Tests an incomplete event against a valid predicate. False only if the predicate is false whatever the undefined
 * fields turn out to be. Compiled at its first use, since few sources need it.
 */
export const compileMayMatch = (source: string, shape: EventShape): ((fields: Fields) => boolean) => {
  let partial: ReturnType<typeof compileProgram<boolean>> | undefined
  return (fields) => {
    partial ??= compileProgram(source, shape, { ...PURPOSE, isPartial: true }, (value) => value as boolean)
    try {
      return "problems" in partial || partial.evaluate(fields)
    } catch (error) {
      // An event on which the predicate fails becomes a dead letter, so it is needed too.
      if (error instanceof PredicateFailure) return true
      throw error
    }
  }
}
