const PLAIN = /^[ !#-[\]-~]*$/

const sizeOfText = (text: string): number =>
  PLAIN.test(text) ? text.length + 2 : Buffer.byteLength(JSON.stringify(text))

/**
 * The bytes that a value takes as JSON, without writing it. It stops counting once it is above `limit`, because a value
 * whose parts are shared can be far larger than the memory that it takes.
 *
 * @internal
 */
export const jsonSize = (value: unknown, limit: number): number => {
  const pending: Array<object> = []
  let size = 0
  const add = (member: unknown) => {
    if (typeof member === "string") size += sizeOfText(member)
    else if (typeof member === "object" && member !== null) pending.push(member)
    else size += String(member).length
  }
  add(value)
  for (let container = pending.pop(); container !== undefined; container = pending.pop()) {
    const keys = Array.isArray(container) ? [] : Object.keys(container)
    const members: ReadonlyArray<unknown> = Array.isArray(container) ? container : Object.values(container)
    size += 1 + Math.max(1, members.length)
    for (const key of keys) size += sizeOfText(key) + 1
    for (const member of members) {
      if (size > limit) return size
      add(member)
    }
  }
  return size
}
