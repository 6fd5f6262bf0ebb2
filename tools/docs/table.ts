/** Plain text as Markdown, which would take `<id>` for HTML and `*` for emphasis. */
export const escaped = (text: string): string =>
  text.replaceAll(/`[^`]*`|[<*[]/g, (part) => (part.length > 1 ? part : `\\${part}`)).replaceAll(/\s+/g, " ")

/** Plain text as a table's cell, which `|` would end. */
export const cell = (text: string): string => escaped(text).replaceAll("|", "\\|")

export const LIST = new Intl.ListFormat("en-GB")

type Cells = ReadonlyArray<string>

/** The cells are Markdown. */
export const markdownTable = (head: Cells, rows: ReadonlyArray<Cells>): string =>
  [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n")

/** The cells are plain text. */
export const table = (head: Cells, rows: ReadonlyArray<Cells>): string =>
  markdownTable(
    head.map(cell),
    rows.map((cells) => cells.map(cell)),
  )

/** A list of options, such as "- `--first` (integer): How many to show." Each is a name, a note or "", and a description. */
export const optionList = (options: ReadonlyArray<Cells>): string =>
  options.map(([name, note, description]) => escaped(`- ${name}${note ? ` (${note})` : ""}: ${description}`)).join("\n")
