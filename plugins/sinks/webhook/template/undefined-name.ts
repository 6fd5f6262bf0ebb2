/** The failing line in the engine's report, and under it the marks that end where the failing lookup does. */
const MARKED_LINE = /^ *\d+ > ([^\n]*)\n +i ( *\^+)/m

/** A field, or a simple subscript as `rewrite` writes it. */
const LOOKUP = String.raw`(?:\.\w+|\[ (?:[\w.]+|"[^"]*"|'[^']*') \])`

const BEFORE_LAST_LOOKUP = new RegExp(String.raw`(?<![\w.])([A-Za-z_]\w*${LOOKUP}*)${LOOKUP}$`)

/** The variable or field that a template looked into although it is undefined. It is the template's text, never a value. */
export const undefinedName = (report: string): string | undefined => {
  const [, line = "", marks = ""] = MARKED_LINE.exec(report) ?? []
  // The engine counts code points.
  const code = Array.from(line).slice(0, marks.length).join("")
  return BEFORE_LAST_LOOKUP.exec(code)?.[1]?.replaceAll("[ ", "[").replaceAll(" ]", "]")
}
