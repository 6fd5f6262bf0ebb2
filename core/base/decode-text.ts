/** Decodes a file in UTF-8, or returns null. A replaced character would silently change a password or a predicate. */
export const decodeText = (bytes: Uint8Array): string | null => {
  // Without a byte order mark, most UTF-16 is also valid UTF-8. But it is full of zero bytes, which no text file has.
  if (bytes.includes(0)) return null
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes)
  } catch {
    return null
  }
}

/**
 * Decodes a table in UTF-8. Spreadsheets often save in Windows-1252, and an accent in a column that is not read does no
 * harm. So an invalid byte becomes U+FFFD, and the caller must refuse that and U+0000 in the cells that it uses.
 */
export const decodeTable = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

/** What to say after the name of a file that could not be decoded. */
export const notUtf8 = (file: string): string => `is not UTF-8; save ${file} as UTF-8`
