/** The message of whatever was thrown. */
export const errorText = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** The message of the innermost cause, such as the system error of a failed connection. */
export const rootCause = (error: unknown): string => {
  let root = error
  while (root instanceof Error && root.cause !== undefined) root = root.cause
  if (root instanceof AggregateError && root.errors.length > 0) return rootCause(root.errors[0])
  return errorText(root)
}
