/* The form of the cursors, positions and ids that callers get from us and pass back. */

export const toBase64Url = (text: string): string => Buffer.from(text).toString("base64url")

/** The text that `toBase64Url` has encoded. Null if this is not base64url, where `Buffer` would skip or cut the damage. */
export const fromBase64Url = (encoded: string): string | null => {
  try {
    return Buffer.from(Uint8Array.fromBase64(encoded, { alphabet: "base64url" })).toString()
  } catch {
    return null
  }
}
