import { Array } from "effect"
import {
  type Card,
  defanged,
  fitted,
  footerOf,
  headingOf,
  isStruck,
  plainLines,
  VIEW,
} from "../../shared/destination/card.ts"
import { literal } from "./markdown.ts"

interface Text {
  readonly type: "plain_text" | "mrkdwn"
  readonly text: string
}

const escape = (text: string): string => text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;")

/**
 * Whether a text has a sign of a style or an emoji. mrkdwn cannot escape these, so such a text goes as `plain_text`.
 */
const hasSigns = (text: string): boolean => /[*~`]|(?<![a-z\d])_|_(?![a-z\d])|:[\w+'-]+:/i.test(text)

const plain = (text: string) => ({ type: "plain_text", text: escape(text) || " ", emoji: false }) as const
const mrkdwn = (text: string) => ({ type: "mrkdwn", text, verbatim: true }) as const

const styled = (sign: "*" | "~", text: string): Text =>
  hasSigns(text) || text.trim() === "" ? plain(text) : mrkdwn(`${sign}${escape(text.trim())}${sign}`)

const link = (url: string, label: string): string => `<${escape(url)}|${escape(label.replace(/[*_~`|:]/g, " "))}>`

const fieldOf = ({ name, value, url }: Card["fields"][number]): ReadonlyArray<Text> => {
  const view = url === null ? [] : [link(url, VIEW)]
  const label = styled("*", name)
  return label.type === "mrkdwn" && !hasSigns(value)
    ? [mrkdwn([`${label.text}\n${escape(value)}`, ...view].join(" "))]
    : [plain(`${name}\n${value}`), ...view.map(mrkdwn)]
}

const section = (text: Text) => ({ type: "section", text })

const sentencesOf = (card: Card): ReadonlyArray<Text> => {
  const { text, note } = card
  if (note === null) return [plain(text)]
  if (!isStruck(card)) return [plain(text), styled("*", note)]
  // A sentence that cannot be struck out must not be read before the words that take it back.
  return hasSigns(text) ? [styled("*", `${note}:`), plain(text)] : [styled("~", text), styled("*", note)]
}

const blocksOf = (card: Card, mentions: ReadonlyArray<string>) => [
  ...(mentions.length === 0 ? [] : [section(mrkdwn(mentions.join(" ")))]),
  section(styled("*", headingOf(card))),
  ...sentencesOf(card).map(section),
  ...Array.chunksOf(card.fields.flatMap(fieldOf), 10).map((fields) => ({ type: "section", fields })),
  { type: "context", elements: [...card.links.map(({ name, url }) => mrkdwn(link(url, name))), plain(footerOf(card))] },
]

interface Body {
  readonly text: string
  readonly blocks?: ReturnType<typeof blocksOf>
}

const fits = ({ text, blocks = [] }: Body): boolean =>
  Buffer.byteLength(text) <= 4_000 &&
  Buffer.byteLength(JSON.stringify(blocks)) <= 12_000 &&
  blocks.every((block) =>
    "text" in block
      ? block.text.text.length <= 3_000
      : ("fields" in block ? block.fields : block.elements).every(({ text }) => text.length <= 2_000),
  )

/** Where the whole card goes. With `blocks`, `text` is only for notifications. */
type Layout = "blocks" | "text" | "both"

const laidOut = (card: Card, layout: Layout, mentions: ReadonlyArray<string>): Body => {
  // A mention needs mrkdwn, and an unknown service may read markup anyway.
  const defuse = layout === "both" || mentions.length > 0 ? literal : defanged
  const text =
    layout === "blocks"
      ? defuse(`${headingOf(card)}: ${card.note === null ? "" : `${card.note}: `}${card.text}`)
      : [defuse(headingOf(card)), ...plainLines(card, defuse)].join("\n")
  return { text: [...mentions, escape(text)].join(" "), ...(layout !== "text" && { blocks: blocksOf(card, mentions) }) }
}

export const bodyOf = (card: Card, layout: Layout, mentions: ReadonlyArray<string> = []) => ({
  ...fitted(card, (card) => laidOut(card, layout, mentions), fits),
  mrkdwn: mentions.length > 0,
  parse: "none",
  unfurl_links: false,
  unfurl_media: false,
})
