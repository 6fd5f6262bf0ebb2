/** @internal Cuts a text for a message, and marks the cut. */
export const shortened = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length)}…` : text

/** @internal Lists the first items for a message, and counts the rest: `a, b and 3 more`. */
export const firstFew = (items: ReadonlyArray<string>, count: number, show = (item: string) => item): string => {
  const shown = items.slice(0, count).map(show).join(", ")
  return items.length > count ? `${shown} and ${items.length - count} more` : shown
}

/** @internal Lists all items for a message: `a, b and c`. */
export const inWords = (items: Iterable<string>): string => new Intl.ListFormat("en-GB").format(items)

/** Quotes a text, if necessary, so that a shell reads it as one word. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
