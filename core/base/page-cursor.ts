/* The opaque cursors of lists that are ordered by one key. `kind` keeps one list from accepting those of another. */
import { fromBase64Url, toBase64Url } from "./base64url.ts"

export const pageCursor = (kind: string, key: string): string => toBase64Url(`${kind}:${key}`)

/** The key in a cursor, or null if that is no cursor of this kind. */
export const keyOfPageCursor = (kind: string, cursor: string): string | null => {
  const key = fromBase64Url(cursor)?.slice(kind.length + 1)
  return key !== undefined && pageCursor(kind, key) === cursor ? key : null
}
