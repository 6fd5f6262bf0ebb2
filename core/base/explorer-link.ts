/* Reads what people paste in place of an id. Explorers of all chains name their pages alike, so no host is known here. */

export interface ExplorerLink {
  readonly kind: "transaction" | "address" | "block"
  /** As the link spells it. */
  readonly id: string
}

/** The parts of a path that come before an id. */
const PAGES: ReadonlyArray<readonly [ExplorerLink["kind"], RegExp]> = [
  ["transaction", /^(?:tx[ns]?|transactions?)$/i],
  ["address", /^(?:address(?:es)?|accounts?|tokens?|contracts?|wallet|profile|nft)$/i],
  ["block", /^(?:blocks?|block-height|slot)$/i],
]

/** They narrow a page, as `/token/TOKEN?a=HOLDER` does, so they come before its path. */
const PARAMETERS: ReadonlyArray<readonly [ExplorerLink["kind"], RegExp]> = [
  ["transaction", /[?&](?:tx|txhash|txid)=([\da-z]{25,})/i],
  ["address", /[?&](?:a|address)=(?!\d+\b)([\da-z]{25,})/i],
]

const ID = /^[\da-z]{25,}$/i

/** Without invisible characters, and the blanks, quotes and punctuation of the text that it was copied from. */
export const unwrapped = (pasted: string): string =>
  /[^\s"'`‘’“”<([](?:.*[^\s"'`‘’“”>)\].,;])?/su.exec(pasted.replaceAll(/\p{Cf}/gu, ""))?.[0] ?? ""

export const isLink = (text: string): boolean => /^(?:https?:\/\/|[\w-]+(?:\.[\w-]+)+(?::\d+)?\/)/i.test(text)

/** What a link such as `https://etherscan.io/tx/0x…#eventlog` shows. Null for other links, and for other text. */
export const readExplorerLink = (pasted: string): ExplorerLink | null => {
  const text = unwrapped(pasted)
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
