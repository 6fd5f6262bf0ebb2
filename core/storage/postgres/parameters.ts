import type { Value } from "./native.ts"

/*
 * Encodes the parameters of statements. The driver quotes and escapes every item of an array, and the server parses
 * that again. For the rows of a commit, which hold JSON, this is a large part of the cost on both sides.
 */

type Items = Extract<Value, ReadonlyArray<unknown>>

const TEXT_OID = 25

/** A `text[]` in PostgreSQL's binary format. The driver sends a buffer as it is. */
const binaryTexts = (items: Items): Buffer => {
  const texts = items.map((item) => (item === null ? null : `${item}`))
  // Dimensions, whether it has nulls, the type of the items, the length, and the first index.
  const header = [1, texts.includes(null) ? 1 : 0, TEXT_OID, texts.length, 1]
  let size = 4 * (header.length + texts.length)
  for (const text of texts) if (text !== null) size += Buffer.byteLength(text)
  const buffer = Buffer.allocUnsafe(size)
  let at = 0
  for (const field of header) at = buffer.writeInt32BE(field, at)
  for (const text of texts) {
    const bytes = text === null ? 0 : buffer.write(text, at + 4)
    at = buffer.writeInt32BE(text === null ? -1 : bytes, at) + bytes
  }
  return buffer
}

/** Returns the function that encodes the values of a statement. */
export const encoderOf = (statement: string): ((values: ReadonlyArray<Value>) => Array<Value | Buffer>) => {
  // The binary format names its type, so it is only for parameters whose type is certain.
  const texts = new Set(Array.from(statement.matchAll(/\$(\d+)::text\[\]/g), ([, number]) => Number(number) - 1))
  return (values) =>
    values.map((value, i) => {
      if (typeof value !== "object" || value === null) return value
      if (texts.has(i)) return binaryTexts(value)
      return value.some((item) => typeof item === "string") ? value : `{${value.map((item) => item ?? "NULL").join()}}`
    })
}

/** A value as an SQL literal, for statements that share a message, which can have no parameters. */
export const literal = (value: string | number | null): string => {
  if (value === null) return "NULL"
  if (typeof value === "number") return `${value}`
  return ` E'${value.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`
}
