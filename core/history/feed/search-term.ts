/* What the `search` of a filter finds. Values are compared by their notation, so no chain is known here. */
import { isLink, pastedId, readExplorerLink } from "../../base/explorer-link.ts"
import type { Match } from "../../model/sink-event.ts"

const MAX_LENGTH = 256

/** A word of this length is an id. It is also found as a key, or beside others, as in `TXID:0`. */
const ID_LENGTH = 25
const IDS = new RegExp(`[\\da-z]{${ID_LENGTH},}`, "gi")

const HEX = /^(?:0x)?([\da-f]+)$/i
const BECH32 = /^(?:[a-z]+1[02-9ac-hj-np-z]{11,}|[A-Z]+1[02-9AC-HJ-NP-Z]{11,})$/

/** Why a search for this text would mislead, or null. */
export const searchProblem = (pasted: string): string | null => {
  if (pasted.trim() === "") return null
  const value = pastedId(pasted)
  if (isLink(value) || readExplorerLink(pasted)?.kind === "block")
    return "is not a link to one transaction or address; paste the hash or the address itself"
  if (/…|\.\./.test(pasted)) return "is shortened; paste the whole hash or address"
  if (/[\s,;]/.test(value)) return "has several parts; search for one hash or address at a time"
  if (value.length > MAX_LENGTH) return `has more than ${MAX_LENGTH} characters; paste one hash or address`
  return /^(?:0x)?$|[\p{Cc}\p{Cs}]/iu.test(value)
    ? "has no hash or address in it; paste one, or an explorer's link"
    : null
}

/** The digits of a hex value. An id is the same with zeros before it, as in a storage slot, but a small number is not. */
const digitsOf = (text: string): string | undefined => {
  const digits = HEX.exec(text)?.[1]?.toLowerCase()
  const significant = digits?.replace(/^0+/, "") ?? ""
  return significant.length >= ID_LENGTH ? significant : digits
}

/** Finds 20 bytes or more inside other bytes, such as call data. Null if padding or a number could spell them by accident. */
const inBytes = (value: string): ((word: string) => boolean) | null => {
  const wanted = HEX.exec(value)?.[1]?.toLowerCase() ?? ""
  if (wanted.length < 40 || wanted.length % 2 === 1 || wanted.replaceAll(/[0f]/g, "").length < 16) return null
  return (word) => {
    const bytes = HEX.exec(word)?.[1]?.toLowerCase() ?? ""
    let at = bytes.indexOf(wanted)
    while (at !== -1 && (bytes.length - at) % 2 === 1) at = bytes.indexOf(wanted, at + 1)
    return at !== -1
  }
}

export interface SearchTerm {
  /** A text that every payload with the value contains, in upper or lower case. */
  readonly text: string
  readonly isIn: (payload: string) => boolean
  readonly isAmong: (texts: ReadonlyArray<string>) => boolean
}

/** Reads what a user has pasted as a search term. Returns null for a blank text, which selects all matches. */
export const searchTermOf = (pasted = ""): SearchTerm | null => {
  if (pasted.trim() === "") return null
  const value = pastedId(pasted)
  const digits = digitsOf(value)
  const lower = value.toLowerCase()
  const isSame = (text: string): boolean =>
    digits === undefined
      ? text === value || (text.toLowerCase() === lower && BECH32.test(text))
      : digitsOf(text) === digits
  const isInside = inBytes(value)
  const hasId = (text: string): boolean =>
    text.length >= ID_LENGTH && (text.match(IDS)?.some((word) => isSame(word) || isInside?.(word)) ?? false)
  const has = (json: unknown): boolean => {
    if (typeof json === "string") return isSame(json) || hasId(json)
    if (typeof json === "number") return String(json) === value
    return (
      typeof json === "object" && json !== null && Object.entries(json).some(([key, one]) => hasId(key) || has(one))
    )
  }
  return {
    text: digits ?? JSON.stringify(value).slice(1, -1),
    isAmong: has,
    isIn: (payload) => {
      const { id, event, alert } = JSON.parse(payload) as Match
      return has([id, event, alert?.key])
    },
  }
}
