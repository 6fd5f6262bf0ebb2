import {
  type Card,
  defanged,
  fitted,
  footerOf,
  headingOf,
  isStruck,
  plainLines,
  VIEW,
  splitAround,
} from "../../shared/destination/card.ts"
import type { MentionSyntax } from "../../shared/destination/mention.ts"

/** A piece of the message. Styles are given as ranges, so nothing needs escaping. */
interface Run {
  readonly text: string
  readonly type?: "bold" | "italic" | "strikethrough" | "code" | "text_link" | undefined
  readonly url?: string
}

/** What Telegram turns into a mention, tag, command, link or phone number, unless it is `code`. */
const LIVE = /[@#$][\p{L}\d_]|(?<![\p{L}\d])\/\w|:\/\/|\S[.。]\p{L}|\d\.\d+\.\d+\.\d|\+\d/u

/** Splits a text into runs. From the first `LIVE` word to the last, it is `code`, which can have no other style. */
const runsOf = (text: string, type?: Run["type"]): ReadonlyArray<Run> => {
  const [before, live, after] = splitAround(text, LIVE)
  return [
    { text: before, type },
    { text: live, type: "code" },
    { text: after, type },
  ]
}

/**
 * The runs of a link. Telegram refuses one to a host without a dot, such as `localhost`, so that URL is shown as
 * `code`, which a tap copies.
 */
const link = (text: string, url: string): ReadonlyArray<Run> =>
  /[.:]/.test(new URL(url).hostname)
    ? [{ text, type: "text_link", url }]
    : [...runsOf(`${text}: `), { text: url, type: "code" }]

const USERNAME = /^@(?!(?:everyone|here|channel|group)$)[a-z]\w{3,31}$/i
const BY_ID = /^\[([^[\]]+)\]\((tg:\/\/user\?id=\d{1,16})\)$/

export const MENTIONS: MentionSyntax = {
  read: (written) => (USERNAME.exec(written) ?? BY_ID.exec(written) ?? BY_ID.exec(`[On call](${written})`))?.[0],
  advice: "write each person as @username, or as [Name](tg://user?id=ID). Telegram has no mention for a whole chat",
}

/** The runs of a mention. One by id is a link, and a username is plain text, which Telegram finds by itself. */
const mentionRuns = (mention: string): ReadonlyArray<Run> => {
  const [, name, url] = BY_ID.exec(mention) ?? []
  return [url === undefined ? { text: mention } : { text: name!, type: "text_link", url }, { text: " " }]
}

const linesOf = (card: Card): ReadonlyArray<ReadonlyArray<Run>> => [
  runsOf(headingOf(card), "bold"),
  runsOf(card.text, isStruck(card) ? "strikethrough" : undefined),
  ...(card.note === null ? [] : [runsOf(card.note, "bold")]),
  ...(card.fields.length === 0 ? [] : [[]]),
  ...card.fields.map(({ name, value, url }) => [
    ...runsOf(`${name}: `, "bold"),
    ...runsOf(value),
    ...(url === null ? [] : [{ text: " " }, ...link(VIEW, url)]),
  ]),
  [],
  [
    ...card.links.flatMap(({ name, url }) => [...link(name, url), { text: " · " }]),
    ...runsOf(footerOf(card), "italic"),
  ],
]

const joined = (lines: ReadonlyArray<ReadonlyArray<Run>>) => {
  let text = ""
  const entities: Array<object> = []
  for (const line of lines) {
    if (text !== "") text += "\n"
    for (const { text: piece, ...style } of line) {
      if (style.type !== undefined && piece.trim() !== "")
        entities.push({ ...style, offset: text.length, length: piece.length })
      text += piece
    }
  }
  return { text, entities }
}

const unformatted = (card: Card) => [defanged(headingOf(card)), ...plainLines(card)].map((text) => [{ text }])

/**
 * Whether a message is within Telegram's limits. It drops the entities after the hundredth, which would leave text
 * live.
 */
const fits = ({ text, entities }: ReturnType<typeof joined>): boolean => text.length <= 4_096 && entities.length <= 100

export const bodyOf = (card: Card, isPlain: boolean, mentions: ReadonlyArray<string> = []) => ({
  ...fitted(card, (card) => joined([mentions.flatMap(mentionRuns), ...(isPlain ? unformatted : linesOf)(card)]), fits),
  link_preview_options: { is_disabled: true },
})
