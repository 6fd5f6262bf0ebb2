import { GraphQLError } from "graphql"

/** The most bytes of one result. Writing it takes up to seven times as much memory. */
export const MAX_RESULT_BYTES = 25_000_000

export const tooComplex = (message: string): GraphQLError =>
  new GraphQLError(message, { extensions: { code: "TOO_COMPLEX" } })

export const tooCostly = (): GraphQLError =>
  tooComplex(
    `The operation would cost more than ${MAX_RESULT_BYTES / 1e6} MB, which is the limit. Ask for fewer fields, smaller pages or one network at a time, and do not nest lists in lists.`,
  )

/** Counts bytes up to the limit of a result. */
export class Budget {
  left = MAX_RESULT_BYTES

  /** Throws TOO_COMPLEX once the limit is exceeded. */
  spend(bytes: number): void {
    this.left -= bytes
    if (this.left < 0) throw tooCostly()
  }
}
