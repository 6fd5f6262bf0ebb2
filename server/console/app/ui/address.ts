const BASE58 = /^(?=\D*\d|.{32})[1-9A-HJ-NP-Za-km-z]{25,44}$/
const BECH32 = /^[a-z]{1,16}1[02-9ac-hj-np-z]{30,}$/i

/** By its shape alone. The network's plugin decides whether it is one. */
export const isAddress = (text: string): boolean =>
  /^0x[\da-f]{40}$/i.test(text) || BASE58.test(text) || BECH32.test(text)

/** Whether a word is a whole value, so that a space beside it separates values. */
export const isHexOrAddress = (word: string): boolean => /^0x[\da-f]+$/i.test(word) || isAddress(word)
