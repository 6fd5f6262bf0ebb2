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

/** A piece of the message. Styles are given as ranges, so nothing needs escaping. */
interface Run {
  readonly text: string
  readonly type?: "bold" | "italic" | "strikethrough" | "code" | "text_link" | undefined
  readonly url?: string
}

/** What Telegram turns into a mention, tag, command, link or phone number, unless it is `code`. */
const LIVE = /[@#$][\p{L}\d_]|(?<![\p{L}\d])\/\w|:\/\/|\S[.。]\p{L}|\d\.\d+\.\d+\.\d|\+\d/u

/** From the first live word to the last, the text is `code`, which can have no other style. */
const runsOf = (text: string, type?: Run["type"]): ReadonlyArray<Run> => {
  const words = text.split(/(?<= )/)
  const from = words.findIndex((word) => LIVE.test(word))
  if (from === -1) return [{ text, type }]
  const to = words.findLastIndex((word) => LIVE.test(word)) + 1
  return [
    { text: words.slice(0, from).join(""), type },
    { text: words.slice(from, to).join(""), type: "code" },
    { text: words.slice(to).join(""), type },
  ]
}

const link = (text: string, url: string): Run => ({ text, type: "text_link", url })

const linesOf = (card: Card): ReadonlyArray<ReadonlyArray<Run>> => [
  runsOf(headingOf(card), "bold"),
  runsOf(card.text, isStruck(card) ? "strikethrough" : undefined),
  ...(card.note === null ? [] : [runsOf(card.note, "bold")]),
  ...(card.fields.length === 0 ? [] : [[]]),
  ...card.fields.map(({ name, value, url }) => [
    ...runsOf(`${name}: `, "bold"),
    ...runsOf(value),
    ...(url === null ? [] : [{ text: " " }, link(VIEW, url)]),
  ]),
  [],
  [...card.links.flatMap(({ name, url }) => [link(name, url), { text: " · " }]), ...runsOf(footerOf(card), "italic")],
]

const formatted = (card: Card) => {
  let text = ""
  const entities: Array<object> = []
  for (const line of linesOf(card)) {
    if (text !== "") text += "\n"
    for (const { text: piece, ...style } of line) {
      if (style.type !== undefined && piece.trim() !== "")
        entities.push({ ...style, offset: text.length, length: piece.length })
      text += piece
    }
  }
  return { text, entities }
}

const unformatted = (card: Card) => ({
  text: [defanged(headingOf(card)), ...plainLines(card)].join("\n"),
  entities: [],
})

/** Telegram drops the entities after the hundredth, which would leave text live. */
const fits = ({ text, entities }: ReturnType<typeof formatted>): boolean =>
  text.length <= 4_096 && entities.length <= 100

export const bodyOf = (card: Card, isPlain: boolean) => ({
  ...fitted(card, isPlain ? unformatted : formatted, fits),
  link_preview_options: { is_disabled: true },
})
