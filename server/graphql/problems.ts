import { GraphQLError } from "graphql"
import type { Problem } from "../../core/model/problem.ts"

/** An INVALID error that lists every problem, for checks that GraphQL's types cannot express. */
export const invalid = (problems: ReadonlyArray<Problem>): GraphQLError =>
  new GraphQLError(problems.map(({ path, message }) => (path === "" ? message : `${path}: ${message}`)).join("; "), {
    extensions: { code: "INVALID", problems },
  })
