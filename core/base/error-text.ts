const TELLING_KEYS = ["message", "reason", "error", "code", "status", "_tag"]

/** @internal The message of whatever was thrown. It never throws itself. */
export const errorText = (error: unknown): string => {
  try {
    if (error instanceof Error) return String(error.message)
    if (typeof error !== "object" || error === null) return String(error)
    // The rest of an object may hold a request with its secrets.
    const telling = TELLING_KEYS.map((key) => Reflect.get(error, key)).find((value) => value != null)
    return telling === undefined ? String(error) : errorText(telling)
  } catch {
    return "an error that cannot be read"
  }
}

/** @internal The message of the innermost cause, such as the system error of a failed connection. */
export const rootCause = (error: unknown): string => {
  let root = error
  while (root instanceof Error && root.cause !== undefined) root = root.cause
  if (root instanceof AggregateError && root.errors.length > 0) return rootCause(root.errors[0])
  return errorText(root)
}
