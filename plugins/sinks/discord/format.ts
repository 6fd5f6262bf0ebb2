import { type Card, fitted, footerOf, headingOf, isStruck, plainLines, VIEW } from "../../shared/destination/card.ts"
import type { MentionSyntax } from "../../shared/destination/mention.ts"

/** Escapes the signs of styles, mentions, emoji and links, and what would begin a list or a heading. */
const escape = (text: string): string =>
  text
    .trim()
    .replace(/[\\*_~`|[\]<>@#/]|:(?!\s)|\.(?=\p{L})|^[-+]/gu, "\\$&")
    .replace(/^(\d+)\.(?= )/, "$1\\.")

const COLOURS = {
  info: 0x3b82f6,
  warning: 0xf59e0b,
  critical: 0xdc2626,
  resolved: 0x16a34a,
  ended: 0x9ca3af,
  retracted: 0x9ca3af,
}

/** A card as a message with an embed. The sentence is in `content`, because readers can turn embeds off. */
const formatted = (card: Card) => ({
  content: [
    `**${escape(headingOf(card))}**`,
    isStruck(card) ? `~~${escape(card.text)}~~` : escape(card.text),
    ...(card.note === null ? [] : [`**${escape(card.note)}**`]),
  ].join("\n"),
  embeds: [
    {
      color: COLOURS[card.state === "active" ? card.severity : card.state],
      description: [
        ...card.fields.map(
          ({ name, value, url }) => `**${escape(name)}:** ${escape(value)}${url === null ? "" : ` [${VIEW}](${url})`}`,
        ),
        ...(card.links.length === 0
          ? []
          : [card.links.map(({ name, url }) => `[${escape(name)}](${url})`).join(" · ")]),
        escape(footerOf(card)),
      ].join("\n"),
    },
  ],
})

const SUPPRESS_EMBEDS = 4

const unformatted = (card: Card) => ({
  content: [escape(headingOf(card)), ...plainLines(card, escape)].join("\n"),
  embeds: [],
  flags: SUPPRESS_EMBEDS,
})

type Body = ReturnType<typeof formatted>

/** The most bytes of a message. Discord documents only limits in characters, but an embed of 11 kB gets a 500. */
const MAX_BYTES = 8_000

const fits = (body: Body): boolean =>
  body.content.length <= 2_000 &&
  body.embeds.every(({ description }) => description.length <= 4_096) &&
  Buffer.byteLength(JSON.stringify(body)) <= MAX_BYTES

export const MENTIONS: MentionSyntax = {
  read: (written) => /^(?:@everyone|@here|<@[!&]?\d{1,20}>)$/.exec(written)?.[0].replace("!", ""),
  advice: "write @here, @everyone, <@ID> for a user or <@&ID> for a role. Discord's developer mode lets you copy an id",
}

/**
 * Puts the mentions before `content`, which alone notifies. `@here` and `@everyone` can only be allowed together, and a
 * backslash stops neither, so those in the text are broken up.
 */
const mentioning = (body: Body, mentions: ReadonlyArray<string>): Body =>
  mentions.length === 0
    ? body
    : { ...body, content: [...mentions, body.content.replace(/@(?=everyone|here)/g, "@\u200b")].join(" ") }

const allowed = (mentions: ReadonlyArray<string>) => {
  const idsBy = (pattern: RegExp) => mentions.flatMap((mention) => pattern.exec(mention)?.[1] ?? [])
  const users = idsBy(/<@(\d+)/)
  const roles = idsBy(/<@&(\d+)/)
  return {
    parse: mentions.some((mention) => mention.startsWith("@")) ? ["everyone"] : [],
    ...(users.length > 0 && { users }),
    ...(roles.length > 0 && { roles }),
  }
}

export const bodyOf = (card: Card, isPlain: boolean, mentions: ReadonlyArray<string> = []) => ({
  ...fitted(card, (card) => mentioning(isPlain ? unformatted(card) : formatted(card), mentions), fits),
  allowed_mentions: allowed(mentions),
})
