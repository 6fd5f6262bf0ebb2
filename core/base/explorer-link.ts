/* Reads what people paste in place of an id. Explorers of all chains name their pages alike, so no host is known here. */

export interface ExplorerLink {
  readonly kind: "transaction" | "address" | "block"
  /** The id as the link spells it. */
  readonly id: string
}

/** The parts of a path that come before an id. */
const PAGES: ReadonlyArray<readonly [ExplorerLink["kind"], RegExp]> = [
  ["transaction", /^(?:tx[ns]?|transactions?)$/i],
  ["address", /^(?:address(?:es)?|accounts?|tokens?|contracts?|wallet|profile|nft)$/i],
  ["block", /^(?:blocks?|block-height|slot)$/i],
]

/**
 * The parameters of a link that hold an id. They narrow a page, as `/token/TOKEN?a=HOLDER` does, so they take
 * precedence over its path.
 */
const PARAMETERS: ReadonlyArray<readonly [ExplorerLink["kind"], RegExp]> = [
  ["transaction", /[?&](?:tx|txhash|txid)=([\da-z]{25,})/i],
  ["address", /[?&](?:a|address)=(?!\d+\b)([\da-z]{25,})/i],
]

const ID = /^[\da-z]{25,}$/i

/**
 * Strips from a pasted text the invisible characters, and the blanks, quotes and punctuation that were copied with it.
 */
export const unwrapped = (pasted: string): string =>
  /[^\s"'`‘’“”<([](?:.*[^\s"'`‘’“”>)\].,;])?/su.exec(pasted.replaceAll(/\p{Cf}/gu, ""))?.[0] ?? ""

export const isLink = (text: string): boolean => /^(?:https?:\/\/|[\w-]+(?:\.[\w-]+)+(?::\d+)?\/)/i.test(text)

/** An address with the prefix of its chain, as in `eth:0x…` or `eip155:1:0x…`. A hash does not match. */
const PREFIXED = String.raw`((?:eip155:)?\d{1,20}|[a-z][\w.-]{0,29}):((?!0x[\da-f]{64})[\da-z]{25,})`
const PREFIXED_ALONE = new RegExp(`^${PREFIXED}$`, "i")
/** A prefixed address in a link. Safe's links have it in a parameter, and once had it in their path. */
const PREFIXED_IN_LINK = new RegExp(`(?:[?&]safe=|/)${PREFIXED}(?![\\da-z])`, "i")

/**
 * Reads an address with the prefix of its chain, such as `eth:0x…`, alone or in a link. Returns null for any other
 * text.
 */
export const readPrefixed = (pasted: string): { readonly prefix: string; readonly id: string } | null => {
  const text = unwrapped(pasted)
  const found = isLink(text) ? PREFIXED_IN_LINK.exec(text.replaceAll(/%3A/gi, ":")) : PREFIXED_ALONE.exec(text)
  return found === null || /\s/.test(text) ? null : { prefix: found[1]!, id: found[2]! }
}

/** The host of a link, in lower case and without `www.`. Null for other text. */
export const hostOf = (pasted: string): string | null => {
  const text = unwrapped(pasted).toLowerCase()
  return isLink(text) ? /^(?:https?:\/\/)?(?:www\.)?([^/?#]*)/.exec(text)![1]! : null
}

/** What a link such as `https://etherscan.io/tx/0x…#eventlog` shows, or `eth:0x…`. Null for other links and text. */
export const readExplorerLink = (pasted: string): ExplorerLink | null => {
  const text = unwrapped(pasted)
  const prefixed = readPrefixed(text)
  if (prefixed !== null) return { kind: "address", id: prefixed.id }
  if (!isLink(text) || /\s/.test(text)) return null
  for (const [kind, pattern] of PARAMETERS) {
    const id = pattern.exec(text)?.[1]
    if (id !== undefined) return { kind, id }
  }
  const parts = text.split(/[/?#:|]/)
  for (const [kind, pattern] of PAGES) {
    const at = parts.findIndex((part) => pattern.test(part))
    // The name of a chain may come in between.
    const next = at === -1 ? [] : parts.slice(at + 1, at + 3)
    const id = next.find((part) => ID.test(part) || (kind === "block" && /^\d+$/.test(part)))
    if (id !== undefined) return { kind, id }
  }
  return null
}

/** The id in an explorer's link, or else the unwrapped text. */
export const pastedId = (pasted: string): string => readExplorerLink(pasted)?.id ?? unwrapped(pasted)
