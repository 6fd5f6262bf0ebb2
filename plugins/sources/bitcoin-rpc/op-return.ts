import { isUtf8 } from "node:buffer"
import { pushAt } from "./push.ts"
import type { Output } from "./raw-block.ts"

export type OpReturn = {
  /** The index of the output in its transaction. */
  readonly index: number
  /** What the script pushes, or all that follows `OP_RETURN` if it does more than push data. */
  readonly data: `0x${string}`
  /** The size of the whole data, in bytes. `data` has the first 1,024. */
  readonly size: number
  /** The data as text, or null unless it is complete and printable UTF-8. */
  readonly text: string | null
}

const OP_RETURN = 0x6a

/**
 * The most data outputs, and bytes of each, that an event holds. A sender chooses the data, and the event of each
 * output repeats it.
 */
const MOST = { outputs: 8, bytes: 1024 }

const UNPRINTABLE = /(?![\t\n\r])[\p{Cc}\p{Bidi_Control}]/u

const dataOf = (code: Buffer): Buffer => {
  const pushed = Buffer.alloc(code.length)
  let size = 0
  for (let at = 0; at < code.length;) {
    const push = pushAt(code, at)
    if (push === null || push.end > code.length) return code
    size += code.copy(pushed, size, push.start, push.end)
    at = push.end
  }
  return pushed.subarray(0, size)
}

/** The data outputs of a transaction. */
export const opReturnsOf = (outputs: ReadonlyArray<Output>): ReadonlyArray<OpReturn> =>
  [...outputs.entries()]
    .filter(([, { script }]) => script[0] === OP_RETURN)
    .slice(0, MOST.outputs)
    .map(([index, { script }]) => {
      const data = dataOf(script.subarray(1))
      const isText = data.length <= MOST.bytes && isUtf8(data) && !UNPRINTABLE.test(data.toString())
      const text = isText ? data.toString() : null
      return { index, data: `0x${data.toString("hex", 0, MOST.bytes)}`, size: data.length, text }
    })
