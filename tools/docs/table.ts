/** Plain text as Markdown, which would take `<id>` for HTML, `*` for emphasis and `|` for the end of a cell. */
export const escaped = (text: string): string =>
  text
    .replaceAll(/`[^`]*`|[<*[]/g, (part) => (part.length > 1 ? part : `\\${part}`))
    .replaceAll("|", "\\|")
    .replaceAll(/\s+/g, " ")

export const LIST = new Intl.ListFormat("en-GB")

type Cells = ReadonlyArray<string>

/** The cells are Markdown. */
export const markdownTable = (head: Cells, rows: ReadonlyArray<Cells>): string =>
  [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n")

/** The cells are plain text. */
export const table = (head: Cells, rows: ReadonlyArray<Cells>): string =>
  markdownTable(
    head.map(escaped),
    rows.map((cells) => cells.map(escaped)),
  )
