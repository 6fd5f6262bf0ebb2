import { styleText } from "node:util"

const styled =
  (format: Parameters<typeof styleText>[0]) =>
  (text: string): string =>
    styleText(format, text)

/** Styles for standard output, named by meaning. Node leaves them out unless it is a terminal, and obeys NO_COLOR and FORCE_COLOR. */
export const colour = {
  good: styled("green"),
  warning: styled("yellow"),
  bad: styled("red"),
  heading: styled("bold"),
  faint: styled("dim"),
  struck: styled("strikethrough"),
}

/** The style of a `Severity` of the API. */
export const severityColour = (severity: string): ((text: string) => string) =>
  ({ CRITICAL: colour.bad, WARNING: colour.warning })[severity] ?? String
