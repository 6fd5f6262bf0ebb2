import { type Card, defanged, fitted, footerOf, headingOf, plainLines, VIEW } from "../../shared/destination/card.ts"
import type { MentionSyntax } from "../../shared/destination/mention.ts"

const COLOURS = {
  info: "Accent",
  warning: "Warning",
  critical: "Attention",
  resolved: "Good",
  ended: "Default",
  retracted: "Default",
}

/**
 * A text as a `TextRun`, which unlike a `TextBlock` has no Markdown. It does expand `{{DATE(…)}}` and `{{TIME(…)}}`, so
 * those are broken up.
 */
const run = (text: string, style: object = {}) => ({
  type: "TextRun",
  text: text.replace(/\{\{(?=DATE|TIME)/g, "{ {") || " ",
  ...style,
})

const line = (inlines: ReadonlyArray<object>, spacing = "Small") => ({ type: "RichTextBlock", spacing, inlines })

const open = (title: string, url: string) => ({ type: "Action.OpenUrl", title, url })

const formatted = (card: Card) => {
  const color = COLOURS[card.state === "active" ? card.severity : card.state]
  return {
    body: [
      line([run(headingOf(card), { weight: "Bolder", size: "Medium", color })]),
      line([run(card.text)]),
      ...card.fields.map(({ name, value, url }, i) =>
        line(
          [
            run(`${name}: `, { weight: "Bolder" }),
            run(value),
            ...(url === null ? [] : [run(` ${VIEW}`, { color: "Accent", selectAction: open(VIEW, url) })]),
          ],
          i === 0 ? "Medium" : "None",
        ),
      ),
      line([run(footerOf(card), { size: "Small", isSubtle: true })], "Medium"),
    ],
    actions: card.links.map(({ name, url }) => open(name, url)),
    msteams: { width: "Full" },
  }
}

/** A card of plain lines. It is still a card, because a workflow accepts nothing else. */
const unformatted = (card: Card) => ({
  body: [defanged(headingOf(card)), ...plainLines(card)].map((text) => line([run(text)])),
})

/**
 * Whether a card is small enough. Teams allows about 28 KB, counted in UTF-16, and reports an excess only in the flow's
 * history.
 */
const fits = (content: object): boolean => {
  const json = JSON.stringify(content)
  return Math.max(2 * json.length, Buffer.byteLength(json)) <= 24_000
}

const USER = /^(?:[\w.'+#-]+@[\w-]+(?:\.[\w-]+)+|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})$/i

export const MENTIONS: MentionSyntax = {
  read: (written) =>
    USER.exec(
      written
        .replace(/^<at>(.*)<\/at>$/, "$1")
        .trim()
        .replace(/^@/, ""),
    )?.[0],
  advice:
    "write a person's sign-in address or Entra object id, such as <at>alice@example.com</at>. A workflow's card cannot mention a channel",
}

interface Content {
  readonly body: ReadonlyArray<object>
  readonly msteams?: object
}

/**
 * Adds mentions to a card. Each needs an entity, and the entity's text in a `TextBlock`. Other text cannot add an
 * entity.
 */
const mentioning = (content: Content, users: ReadonlyArray<string>): Content => {
  if (users.length === 0) return content
  const entities = users.map((id) => ({ type: "mention", text: `<at>${id}</at>`, mentioned: { id, name: id } }))
  return {
    ...content,
    body: [{ type: "TextBlock", text: entities.map(({ text }) => text).join(" "), wrap: true }, ...content.body],
    msteams: { ...content.msteams, entities },
  }
}

export const bodyOf = (card: Card, isPlain: boolean, mentions: ReadonlyArray<string>) => ({
  type: "message",
  attachments: [
    {
      contentType: "application/vnd.microsoft.card.adaptive",
      content: {
        type: "AdaptiveCard",
        version: "1.2",
        ...fitted(card, (card) => mentioning(isPlain ? unformatted(card) : formatted(card), mentions), fits),
      },
    },
  ],
})
