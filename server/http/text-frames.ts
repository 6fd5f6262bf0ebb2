const FINAL_TEXT = 0x81
const LONGEST_HEADER = 10

/**
 * Encodes messages as unmasked WebSocket text frames (RFC 6455, 5.2) in one buffer. `ws` makes two writes for each
 * message, which costs more than producing it.
 */
export const textFrames = (messages: ReadonlyArray<string>): Buffer => {
  const lengths = messages.map((message) => Buffer.byteLength(message))
  const frames = Buffer.allocUnsafe(lengths.reduce((sum, length) => sum + LONGEST_HEADER + length, 0))
  let at = 0
  for (const [i, length] of lengths.entries()) {
    frames[at++] = FINAL_TEXT
    if (length < 126) frames[at++] = length
    else if (length < 65_536) at = frames.writeUInt16BE(length, frames.writeUInt8(126, at))
    else at = frames.writeBigUInt64BE(BigInt(length), frames.writeUInt8(127, at))
    at += frames.write(messages[i]!, at)
  }
  return frames.subarray(0, at)
}
