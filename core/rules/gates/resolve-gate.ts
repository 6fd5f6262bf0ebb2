import type { EventShape } from "../../model/fields.ts"
import { normalGate } from "../../model/gate.ts"
import type { Gate, GateDefinition } from "../../model/policy.ts"
import type { Problem } from "../../model/problem.ts"
import { failureOf, compileProgram } from "../predicate/program.ts"
import type { Purpose } from "../predicate/types.ts"

const EXAMPLE = "units('500000', 6)"
const MAX_DIGITS = 100

const PURPOSE: Purpose = {
  name: "the limit",
  instead: `write an integer, as in ${EXAMPLE}`,
  accepts: ({ kind }) => kind === "int",
  accepted: `an int, as in 1000000 or ${EXAMPLE}`,
}

const NO_EVENT: EventShape = {
  fields: { kind: "record", fields: {} },
  identity: [],
  address: { parse: () => null, format: (text) => text },
}

const isDigits = (text: string): boolean => text.length <= MAX_DIGITS && /^\d+$/.test(text)

const refused = (message: string) => ({ problems: [{ path: "", message }] })

const withExample = (problem: Problem): Problem =>
  problem.message.includes(EXAMPLE)
    ? problem
    : { ...problem, message: `${problem.message}; the limit must be a constant, as in 1000000 or ${EXAMPLE}` }

/** The digits of a sum's `above`, which is a constant expression. */
export const limitOf = (
  source: string,
): { readonly digits: string } | { readonly problems: ReadonlyArray<Problem> } => {
  if (isDigits(source)) return { digits: source }
  const program = compileProgram(source, NO_EVENT, PURPOSE, String)
  if ("problems" in program) return { problems: program.problems.map(withExample) }
  try {
    const digits = program.evaluate({})
    return isDigits(digits)
      ? { digits }
      : refused(`is ${digits}; it must be 0 or more, with at most ${MAX_DIGITS} digits`)
  } catch (error) {
    return { problems: [withExample({ path: "", message: failureOf(error).message })] }
  }
}

/** Normalises a gate, and computes the limit of a `sum`. An invalid limit stays, since `compileGate` refuses it. */
export const resolveGate = (gate: GateDefinition): Gate => {
  if (gate.type !== "sum" || typeof gate.above !== "string") return normalGate(gate)
  const limit = limitOf(gate.above)
  return "digits" in limit ? { ...gate, above: limit.digits } : gate
}
