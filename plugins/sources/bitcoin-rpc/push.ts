const OP_PUSHDATA1 = 0x4c

/** The highest opcode that is followed by data. */
export const OP_PUSHDATA4 = 0x4e

/** Where the data of the opcode at `at` lies; `end` may be beyond the script. Null if it has no data, or its length is cut off. */
export const pushAt = (script: Buffer, at: number): { readonly start: number; readonly end: number } | null => {
  const opcode = script[at]!
  if (opcode > OP_PUSHDATA4) return null
  const width = opcode < OP_PUSHDATA1 ? 0 : 2 ** (opcode - OP_PUSHDATA1)
  const start = at + 1 + width
  if (start > script.length) return null
  return { start, end: start + (width === 0 ? opcode : script.readUIntLE(at + 1, width)) }
}
