/** What starts a new line, or is a space of another width. */
const SPACES = /[\s\u0085]+/gu
/** What cannot be seen, changes the direction or is no character, and marks that pile up over other lines. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Cs}\p{Default_Ignorable_Code_Point}\p{Noncharacter_Code_Point}]+/gu
const PILED_MARKS = /(\p{M}{3})\p{M}+/gu

/** The start of a text, with a mark if there was more. It splits no character. */
const cut = (text: string, length: number): string =>
  text.length <= length ? text : `${text.slice(0, length - 1).replace(/[\ud800-\udbff]$/, "")}…`

/** One line of at most `length` visible characters. For what an operator wrote, which may hold links and mentions. */
export const oneLine = (text: string, length: number): string =>
  cut(text.replace(SPACES, " ").replace(HIDDEN, "\ufffd").replace(PILED_MARKS, "$1").trim(), length)

/**
 * What chat clients turn into a link, mention or command even in plain text: `://`, the dot of a host name or an IP
 * address, an `@`, and a `/` that starts a word. Decimal numbers stay as they are.
 */
const LIVE =
  /:(?=\/\/)|(?<=[^\s[.])[.。．｡](?=[\p{L}\p{So}])|(?<=(?<![\d,])\d{1,3}\.\d{1,3}\.\d{1,3})\.(?=\d)|(?<!\[)@(?=\S)|(?<=^|\s)\/(?=[a-z])/giu

/**
 * Like `oneLine`, for text that anyone can choose, such as a token's symbol. Links and mentions get brackets, as in
 * `evil[.]com` and `[@]everyone`. Applying it twice changes nothing.
 */
export const harmless = (text: string, length: number): string =>
  cut(oneLine(text, length).replace(LIVE, "[$&]"), length)
