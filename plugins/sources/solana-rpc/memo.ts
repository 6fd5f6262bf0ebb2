const DIGITS = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"

const numberOf = (text: string): bigint => {
  if (text.length <= 9) return BigInt([...text].reduce((sum, digit) => sum * 58 + DIGITS.indexOf(digit), 0))
  const half = text.length >> 1
  return numberOf(text.slice(0, -half)) * 58n ** BigInt(half) + numberOf(text.slice(-half))
}

/** The text of a memo in base58. Anyone can send a long one, and the usual decoder takes quadratic time. */
export const decodeMemo = (encoded: string): string => {
  const digits = encoded.replace(/^1+/, "")
  const hex = digits === "" ? "" : numberOf(digits).toString(16)
  return (
    "\0".repeat(encoded.length - digits.length) + Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, "hex").toString()
  )
}
