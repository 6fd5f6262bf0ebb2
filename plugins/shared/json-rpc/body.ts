import { isTextTooDeep } from "../../../core/plugin/index.ts"

/** An EVM trace has two levels for each of 1,024 nested calls. Writing a value as text overflows the stack from about 3,000. */
export const MAX_ANSWER_NESTING = 2500

/** What a body that exceeds this limit is parsed as. */
export const TOO_DEEP = Symbol("too deep")

const LONG_BODY = 64 * 1024

/** @internal Like `JSON.parse`, but returns undefined for what is not JSON, and `TOO_DEEP`. */
export const parseJson = (text: string): unknown => {
  if (isTextTooDeep(text, MAX_ANSWER_NESTING)) return TOO_DEEP
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/**
 * Frees a long body at once and leaves it empty. Otherwise only a major collection frees buffered bodies, and they
 * would trigger one every few ranges.
 */
export const releaseBody = (body: Uint8Array): void => {
  const { buffer } = body
  if (body.length > LONG_BODY && body.length === buffer.byteLength && buffer instanceof ArrayBuffer) buffer.transfer(0)
}
