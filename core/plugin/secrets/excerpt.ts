/* Finds secrets in external text, also where it escapes them or cuts them off. */

const MASK = "***"

// Control characters, and those that reorder text or break lines, would let a receiver forge lines in a log.
// oxlint-disable-next-line no-control-regex
const UNPRINTABLE = /[\u0000-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069]+/g

/** One character as a URL, a form, JSON, a shell or HTML escapes it. */
const ESCAPE = new RegExp(
  String.raw`%[0-7][\da-f]|%[c-f][\da-f](?:%[89ab][\da-f]){1,3}|\+|\\u[\da-f]{4}|(?:\\[nrtbf])+|\\[^a-z\d]|&(?:#x[\da-f]{1,5}|#\d{1,6}|amp|lt|gt|quot|apos);|${UNPRINTABLE.source}`,
  "gi",
)

const ENTITIES: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" }

/** How many rounds of escaping are undone. A URL in JSON that is quoted in JSON has three. */
const MAX_ESCAPINGS = 3

/** The length below which a secret is masked only as a word of its own, because other words contain it by chance. */
export const SHORT_SECRET = 6

/** How much of a secret is recognised without the rest. Ordinary words are shorter than `words`. */
const PIECE = { random: 8, words: 16 }

/** How much more than an excerpt is searched. A mask may stand for a long secret, and pull later text into view. */
const MARGIN = 8_192

const decodeEscape = (escape: string): string => {
  if (escape[0] === "%") return Buffer.from(escape.replaceAll("%", ""), "hex").toString()
  if (escape[0] === "&") {
    const name = escape.slice(1, -1).toLowerCase()
    return ENTITIES[name] ?? String.fromCodePoint(Number(name.replace("#", "0")))
  }
  if (/^\\u/i.test(escape)) return String.fromCharCode(Number.parseInt(escape.slice(2), 16))
  return /^\\[^a-z]/i.test(escape) ? escape.slice(1) : " "
}

/** A text after some rounds of unescaping. `offsets` maps its positions, and its end, to those of the original. */
interface Reading {
  readonly text: string
  readonly offsets: ReadonlyArray<number>
}

const unescapeOnce = ({ text, offsets }: Reading): Reading => {
  const next: Array<number> = []
  let copied = 0
  const unescaped = text.replace(ESCAPE, (escape, at: number) => {
    const decoded = decodeEscape(escape)
    while (copied < at) next.push(offsets[copied++]!)
    for (let i = 0; i < decoded.length; i++) next.push(offsets[at]!)
    copied += escape.length
    return decoded
  })
  return { text: unescaped, offsets: next.concat(offsets.slice(copied)) }
}

const readingsOf = (text: string): ReadonlyArray<Reading> => {
  const readings: Array<Reading> = [{ text, offsets: Array.from({ length: text.length + 1 }, (_, i) => i) }]
  while (readings.length <= MAX_ESCAPINGS && readings.at(-1)!.text.search(ESCAPE) !== -1) {
    readings.push(unescapeOnce(readings.at(-1)!))
  }
  return readings
}

/** Whether a piece of text looks random: it has a digit or an inner capital, and is no padding such as `00000000`. */
const looksRandom = (piece: string): boolean => /\d|[a-z][A-Z]/.test(piece) && new Set(piece).size > 2

/** The texts that give a secret away, by their length. */
type Pieces = ReadonlyMap<number, ReadonlySet<string>>

const cachedPieces = new WeakMap<ReadonlyArray<string>, Pieces>()

const piecesOf = (secrets: ReadonlyArray<string>): Pieces => {
  const cached = cachedPieces.get(secrets)
  if (cached !== undefined) return cached
  const pieces = new Map<number, Set<string>>()
  const add = (piece: string) => pieces.getOrInsertComputed(piece.length, () => new Set()).add(piece)
  for (const { text } of secrets.flatMap(readingsOf)) {
    const secret = text.trim()
    if (secret !== "" && secret.length < PIECE.words) add(secret)
    for (let at = 0; at + PIECE.random <= secret.length; at++) {
      const piece = secret.slice(at, at + PIECE.random)
      if (looksRandom(piece)) add(piece)
      if (at + PIECE.words <= secret.length) add(secret.slice(at, at + PIECE.words))
    }
  }
  cachedPieces.set(secrets, pieces)
  return pieces
}

const isInsideWord = (text: string, from: number, to: number): boolean =>
  /\w/.test(text.charAt(from - 1) + text.charAt(to))

/** Replaces each of `secrets` in a text with a mask. */
export const maskSecrets = (original: string, secrets: ReadonlyArray<string>): string => {
  if (secrets.length === 0) return original
  const isHidden = new Uint8Array(original.length)
  for (const { text, offsets } of readingsOf(original)) {
    for (const [length, pieces] of piecesOf(secrets)) {
      for (let from = 0, to = length; to <= text.length; from++, to++) {
        if (!pieces.has(text.slice(from, to)) || (length < SHORT_SECRET && isInsideWord(text, from, to))) continue
        isHidden.fill(1, offsets[from], offsets[to])
      }
    }
  }
  return original.replace(/./gs, (unit, at: number) => (isHidden[at] === 0 ? unit : isHidden[at - 1] === 1 ? "" : MASK))
}

/**
 * Shortens external text for use in an error reason: one line, without control characters or any of `secrets`. Pass
 * the text uncut. `keep` chooses which end to keep, and `limit` counts UTF-16 units.
 */
export const excerpt = (
  text: string,
  options: { readonly secrets: ReadonlyArray<string>; readonly limit: number; readonly keep: "start" | "end" },
): string => {
  const cut = (line: string, length: number) => (options.keep === "start" ? line.slice(0, length) : line.slice(-length))
  const line = cut(text.replace(UNPRINTABLE, " ").trim(), options.limit + MARGIN)
  return cut(maskSecrets(line, options.secrets), options.limit)
}
