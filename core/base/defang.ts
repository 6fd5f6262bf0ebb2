/** Matches characters that start a new line or look like a space. */
const SPACES = /[\s\u0085\u2800]+/gu
/** Matches code points that cannot be seen, change the direction of the text or are no characters. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Cs}\p{Default_Ignorable_Code_Point}\p{Noncharacter_Code_Point}]+/gu
/** Captures the hidden characters that are part of an emoji, as in ⚠️ and 👩‍💻, and matches the others. */
const HIDDEN_OR_EMOJI = new RegExp(
  String.raw`(?<=[\p{Extended_Pictographic}\p{Emoji_Modifier}])(\ufe0f?\u200d(?=\p{Extended_Pictographic})|\ufe0f)|${HIDDEN.source}`,
  "gu",
)
/** Accents that pile up and cover other lines. */
const PILED_MARKS = /(\p{M}{3})\p{M}+/gu

/**
 * What chat clients turn into a link, mention or command even in plain text: `://`, the dot of a host name or an IP
 * address, an `@`, and a `/` that starts a word. `1.5` and `USDC.e` stay as they are.
 */
const LIVE =
  /:(?=\/\/)|(?<=\S)[.。．｡](?=\p{L}[\p{L}\p{M}]|[\p{So}\p{Nl}])|(?<=\d\.\d{1,3}\.\d{1,3})\.(?=\d)|@(?=[^\s\]…])|(?<=^|\s)\/(?=[a-z])/giu

/** The start of a text, with a mark if there was more. It splits no character. */
const cut = (text: string, length: number): string =>
  text.length <= length ? text : `${text.slice(0, length - 1).replace(/[\ud800-\udbff]$/, "")}…`

const visible = (text: string, hidden: RegExp, inItsPlace: string): string =>
  text.replace(SPACES, " ").replace(hidden, inItsPlace).replace(PILED_MARKS, "$1").trim()

/** @internal How many characters of an address's name are shown. */
export const MAX_NAME_LENGTH = 100

/**
 * One line of at most `length` visible characters. For what an operator wrote, which may hold links and mentions.
 *
 * @internal
 */
export const oneLine = (text: string, length = Infinity): string => cut(visible(text, HIDDEN_OR_EMOJI, "$1"), length)

/**
 * Makes a text that anyone can choose, such as a token's symbol, safe to show as one line of at most `length`
 * characters. Hidden characters show as `�`, and links and mentions get brackets, as in `evil[.]com` and `[@]everyone`.
 * Applying it twice changes nothing.
 */
export const defang = (text: string, length: number): string => {
  // Brackets only make it longer, so the rest would be cut anyway. `LIVE` looks a few characters ahead.
  const start = visible(text.replace(/[\ufe0e\ufe0f]/g, ""), HIDDEN, "\ufffd").slice(0, length + 8)
  return cut(start.replace(LIVE, "[$&]"), length)
}

/**
 * Makes untrusted text safe to show with `defang`, but leaves one of an operator's `names` without brackets where it
 * stands alone.
 */
export const defangExcept = (names: Iterable<string>, text: string, length: number): string => {
  let shown = defang(text, length)
  for (const name of names) {
    const bracketed = defang(name, Infinity)
    if (bracketed === name) continue
    const alone = new RegExp(`(?<=^|[ [(])${RegExp.escape(bracketed)}(?=$|[ \\])]|[,;:](?: |$))`, "g")
    shown = shown.replace(alone, () => name)
  }
  return cut(shown, length)
}
