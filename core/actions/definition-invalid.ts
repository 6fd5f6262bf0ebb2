import { Schema } from "effect"
import { Problem } from "../model/problem.ts"

/** An event type, provider operation, action or set of actions is invalid. Lists all problems. */
export class DefinitionInvalid extends Schema.TaggedError<DefinitionInvalid>()("DefinitionInvalid", {
  /** The kind and name of the definition. */
  what: Schema.String,
  problems: Schema.Array(Problem),
}) {
  override get message() {
    const all = this.problems.map(({ path, message }) => `\n  ${path === "" ? "" : `${path}: `}${message}`).join("")
    return `${this.what} is not valid:${all}`
  }
}

/** Throws, because definitions are created while modules load, outside any Effect. */
export const refuseInvalid = (what: string, problems: ReadonlyArray<Problem>): void => {
  if (problems.length > 0) throw new DefinitionInvalid({ what, problems })
}

/** Validates a name that is stored with rows. */
export const nameProblems = (name: string): ReadonlyArray<Problem> =>
  /^[\w.-]{1,100}$/.test(name)
    ? []
    : [{ path: "name", message: "must be 1 to 100 letters, digits, '.', '_' or '-'; it is stored with every row" }]
