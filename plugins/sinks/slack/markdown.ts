/* A card for Mattermost and Rocket.Chat, which ignore `blocks` and always read `text` as Markdown. */
import { type Card, defanged, fitted, footerOf, headingOf, splitAround, VIEW } from "../../shared/destination/card.ts"

/** A word with a sign of a style, link, entity or emoji. */
const SIGNS = /[*~`\\[\]]|(?<![a-z\d])_|_(?![a-z\d])|&#?\w+;|:[\w+'-]+:/i
/** What begins a heading, quote, list or rule. */
const BLOCK = /^(?:[#>=]|[-+](?!\d)|\d+[.)](?: |$))/

/**
 * Makes a text show as it is written. The services share no escape, so signs go into a code span. Even there,
 * Rocket.Chat finds `@all`, and Mattermost rewrites `<!channel>` and `<URL|label>`.
 */
export const literal = (text: string): string => {
  const defused = defanged(text.trim())
    .replace(/@(?!\])/g, "[@]")
    .replace(/<(?![ =])/g, "< ")
    .replaceAll("|", "¦")
  const [before, signs, after] = splitAround(defused, BLOCK.test(defused) ? /./ : SIGNS)
  return signs === "" ? before : `${before}\`${signs.trimEnd().replaceAll("`", "'")}\` ${after}`.trimEnd()
}

const link = (label: string, url: string): string => `[${label.replace(/[^\p{L}\d.-]+/gu, " ")}](${url})`

const textOf = (card: Card, mentions: ReadonlyArray<string>): string =>
  [
    [...mentions, `**${literal(headingOf(card))}**`].join(" "),
    literal(card.text),
    ...card.fields.map(
      ({ name, value, url }) => `**${literal(name)}:** ${literal(value)}${url === null ? "" : ` ${link(VIEW, url)}`}`,
    ),
    [...card.links.map(({ name, url }) => link(name, url)), literal(footerOf(card))].join(" · "),
  ].join("\n")

/** The longest text. Mattermost may split a longer one, and Rocket.Chat refuses more than 5,000 characters. */
const MAX_LENGTH = 4_000

export const markdownOf = (card: Card, mentions: ReadonlyArray<string>): string =>
  fitted(
    card,
    (card) => textOf(card, mentions),
    (text) => text.length <= MAX_LENGTH,
  )
