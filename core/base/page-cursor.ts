/* The opaque cursors of lists that are ordered by one key. `kind` keeps one list from accepting those of another. */

export const pageCursor = (kind: string, key: string): string => Buffer.from(`${kind}:${key}`).toString("base64url")

/** The key in a cursor, or null if that is no cursor of this kind. */
export const keyOfPageCursor = (kind: string, cursor: string): string | null => {
  const key = Buffer.from(cursor, "base64url")
    .toString()
    .slice(kind.length + 1)
  return pageCursor(kind, key) === cursor ? key : null
}
