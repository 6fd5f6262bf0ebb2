/* What a destination shows, and how it is made to fit. Its texts are not escaped yet. */
import { Schema } from "effect"
import { formatCount, formatTime, type Message, Severity } from "../../../core/plugin/index.ts"

/**
 * A message for people, without any markup. A destination turns it into the format of its service, or into text with
 * `plainText`.
 */
export const Card = Schema.Struct({
  title: Schema.String,
  severity: Severity,
  state: Schema.Literals(["active", "resolved", "ended", "retracted"]),
  text: Schema.String,
  /** Only in an edit: what became of the message. If it is `retracted`, its text is to be struck out. */
  note: Schema.NullOr(Schema.String),
  fields: Schema.Array(Schema.Struct({ name: Schema.String, value: Schema.String, url: Schema.NullOr(Schema.String) })),
  /** The number of fields that were left out. */
  omitted: Schema.Int,
  /** In a combined card: how many of the first fields, shown or not, are critical and still hold. */
  critical: Schema.optionalKey(Schema.Int),
  links: Schema.Array(Schema.Struct({ name: Schema.String, url: Schema.String })),
  /** The network, time and labels. */
  context: Schema.String,
})
export type Card = typeof Card.Type

/** The label of a field's link. Text from a chain is never one, so that it cannot pose as a link. */
export const VIEW = "view"

export const stateOf = ({ retracted, lapsed, status }: Message): Card["state"] =>
  retracted ? "retracted" : lapsed ? "ended" : status === "resolved" ? "resolved" : "active"

export const cardOf = (message: Message): Card => {
  const { title, severity, text, fields, links, network, time, labels } = message
  const context = [
    network,
    time === null ? "" : formatTime(time),
    ...Object.entries(labels).map(([name, value]) => `${name}: ${value}`),
  ]
  const state = stateOf(message)
  return {
    title,
    severity,
    state,
    text,
    note: null,
    fields,
    omitted: 0,
    links,
    context: context.filter(Boolean).join(" · "),
  }
}

const MARKS = { info: "🔵", warning: "🟠", critical: "🔴", resolved: "✅", ended: "⚪", retracted: "↩️" }

/** The title, after a sign of the state or else the severity. */
export const headingOf = ({ title, state, severity }: Pick<Card, "title" | "state" | "severity">): string =>
  `${MARKS[state === "active" ? severity : state]} ${title}`

export const isStruck = ({ state, note }: Card): boolean => state === "retracted" && note !== null

/** Says how many fields are left out, as in "3 more not shown". Empty if none is. */
export const omissionOf = ({ omitted, critical = 0, fields }: Card): string => {
  if (omitted === 0) return ""
  const hidden = critical - fields.length
  return `${formatCount(omitted)} more not shown${hidden > 0 ? `, ${formatCount(hidden)} of them critical` : ""}`
}

/** The last line. It names the severity, for those who cannot tell the signs apart. */
export const footerOf = (card: Card): string =>
  [omissionOf(card), card.severity, card.context].filter(Boolean).join(" · ")

/** Matches what must not be cut: a number, an address or a hash. Longer hex is data, and may be cut. */
const WHOLE = /0x[\da-f]+|\d+(?:[.,]\d+)*/gi
const HASH_LENGTH = 66

/** Cuts a text to at most `limit` UTF-16 units and marks the cut. It never cuts through a character or a number. */
export const shorten = (text: string, limit: number): string => {
  if (text.length <= limit) return text
  let end = limit - 1
  for (const { 0: whole, index } of text.slice(0, limit + HASH_LENGTH).matchAll(WHOLE)) {
    const isData = /^0x/i.test(whole) && whole.length > HASH_LENGTH
    if (index < end && index + whole.length > end && !isData) end = index
  }
  return `${text.slice(0, end).replace(/[\ud800-\udbff]$/, "")}…`
}

/** Shortens a title in its middle, because its start says what happened and its end names the contract. */
export const shortenTitle = (title: string, limit: number): string => {
  if (title.length <= limit) return title
  const lastWords = title.slice(-Math.ceil(limit / 2)).replace(/^\S*/, "")
  return shorten(title, limit - lastWords.length) + lastWords
}

/** Room for the 200 characters of a message's title, and for the marks before it. */
const MAX_TITLE_LENGTH = 220
const MAX_FIELDS = 20
const MAX_LINKS = 6
const MAX_URL_LENGTH = 400

/** Encodes what would end a link in some markup. Null if it is not a web address, or too long. */
const safeUrl = (text: string | null): string | null => {
  const url = text === null ? null : URL.parse(text)
  if (url === null || !/^https?:$/.test(url.protocol)) return null
  const href = url.href.replace(/[()<>|\\`*"' ]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`)
  return href.length <= MAX_URL_LENGTH ? href : null
}

/**
 * Cuts a card's texts, fields and links to their limits. The limits of the texts are divided by `divisor`. A title, which
 * is also the name of a combined card's field, stays whole until the other texts are down to a quarter.
 */
const shortenCard = (card: Card, divisor: number): Card => {
  const cut = (text: string, limit: number) => shorten(text, Math.floor(limit / divisor)).toWellFormed()
  const cutTitle = (title: string) => shortenTitle(title, MAX_TITLE_LENGTH / Math.max(1, divisor / 4)).toWellFormed()
  const shown = card.fields.slice(0, MAX_FIELDS)
  return {
    ...card,
    title: cutTitle(card.title),
    text: cut(card.text, 1_000),
    note: card.note === null ? null : cut(card.note, 400),
    fields: shown.map(({ name, value, url }) => ({ name: cutTitle(name), value: cut(value, 400), url: safeUrl(url) })),
    omitted: card.omitted + card.fields.length - shown.length,
    links: card.links.slice(0, Math.floor(MAX_LINKS / divisor)).flatMap((link) => {
      const url = safeUrl(link.url)
      return url === null ? [] : [{ name: cut(link.name, 40), url }]
    }),
    context: cut(card.context, 300),
  }
}

const MAX_DIVISOR = 16

/**
 * Formats as much of a card as `fits` accepts. Texts are shortened before `format` escapes them, and the last fields
 * are left out first. `format` gets at most 20 fields and 6 links, whose URLs are safe in any markup.
 */
export const fitted = <Body>(card: Card, format: (card: Card) => Body, fits: (body: Body) => boolean): Body => {
  for (let divisor = 1; ; divisor *= 2) {
    const { fields, omitted, ...rest } = shortenCard(card, divisor)
    const withFields = (count: number) =>
      format({ ...rest, fields: fields.slice(0, count), omitted: omitted + fields.length - count })
    // The first field of a combined message is its most severe match, so shorter texts are better than losing it.
    for (let count = fields.length; count >= Math.min(1, fields.length); count--) {
      const body = withFields(count)
      if (fits(body)) return body
    }
    if (divisor === MAX_DIVISOR) return withFields(0)
  }
}

/**
 * Breaks up what clients turn into a link, mention or command even in plain text: `evil[.]com`, `[@]everyone`. `USDC.e`
 * and `treasury.eth` are no host names.
 */
export const defanged = (text: string): string =>
  text
    .replace(/\b\d{1,3}(?:\.\d{1,3}){3}\b/g, (address) => address.replaceAll(".", "[.]"))
    .replace(
      /:(?=\/\/)|(?<=\S)[.。](?=\p{L}[\p{L}\p{M}])(?!eth\b)|@(?=[\p{L}\d_])|#(?=\d*[\p{L}_])|(?<!\S)\/(?=\w)/gu,
      "[$&]",
    )

/** Splits a text into what is before the first word with `pattern`, what reaches to the last such word, and the rest. */
export const splitAround = (
  text: string,
  pattern: RegExp,
): readonly [before: string, within: string, after: string] => {
  const words = text.split(/(?<= )/)
  const from = words.findIndex((word) => pattern.test(word))
  if (from === -1) return [text, "", ""]
  const to = words.findLastIndex((word) => pattern.test(word)) + 1
  return [words.slice(0, from).join(""), words.slice(from, to).join(""), words.slice(to).join("")]
}

/** A card without markup, except its heading. `escape` is applied to every text, but not to the URLs. */
export const plainLines = (card: Card, escape: (text: string) => string = defanged): ReadonlyArray<string> => [
  ...(card.note === null ? [] : [escape(card.note)]),
  escape(card.text),
  ...card.fields.map(({ name, value, url }) => `${escape(`${name}: ${value}`)}${url === null ? "" : ` ${url}`}`),
  ...card.links.map(({ name, url }) => `${escape(name)}: ${url}`),
  escape(footerOf(card)),
]

/**
 * A whole card without markup, in at most `maxLength` UTF-16 units. A card's text can come from the chain, so an attacker may
 * control it, and by default its links and mentions are broken up.
 *
 * If your service renders Markdown or HTML, pass `escape`. It replaces the default, so call both, as in
 * `(text) => escapeHtml(defanged(text))`.
 */
export const plainText = (card: Card, maxLength: number, escape: (text: string) => string = defanged): string => {
  const format = (shown: Card) => [escape(headingOf(shown)), ...plainLines(shown, escape)].join("\n")
  return shorten(
    fitted(card, format, ({ length }) => length <= maxLength),
    maxLength,
  )
}
