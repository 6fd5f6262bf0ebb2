import { readFileSync } from "node:fs"
import { decodeText } from "../decode-text.ts"

/** One assignment, which can span lines if it is quoted, or else any one line. */
const ENTRY =
  /^[^\S\n]*(?:export[^\S\n]+)?(?<name>[A-Za-z_][\w.-]*)[^\S\n]*=(?:[^\S\n]*(?:"(?<double>(?:\\[^]|[^"\\])*)"|'(?<single>[^']*)')[^\S\n]*(?:#.*)?|(?![^\S\n]*["'])(?<plain>.*))$|^.+$/gm

/**
 * Parses a `.env` file. Node's `parseEnv` is not used, because it cuts a password at a `#` and drops malformed lines,
 * both silently. Warnings quote no values.
 */
export const parseDotEnv = (content: string) => {
  const text = content.replaceAll(/\r\n?/g, "\n")
  const variables = new Map<string, string>()
  const warnings: Array<string> = []
  for (const match of text.matchAll(ENTRY)) {
    const { name, double, single, plain } = match.groups!
    const warn = (message: string) =>
      warnings.push(`.env line ${text.slice(0, match.index).split("\n").length} ${message}`)
    if (name === undefined) {
      if (!/^\s*(#|$)/.test(match[0])) warn("is ignored: expected NAME=value, with matching quotes if any")
      continue
    }
    const value =
      single ??
      double?.replaceAll(/\\([n"\\$])/g, (_, escaped: string) => (escaped === "n" ? "\n" : escaped)) ??
      plain!.replace(/\s#.*/, "").trim()
    if (single === undefined && /\$\{\w+/.test(value))
      warn(`uses \${...} in ${name}, which is not expanded; write the whole value`)
    variables.set(name, value)
  }
  return { variables, warnings }
}

/** Adds the variables of `./.env` that are not set yet to the environment. Returns warnings. */
export const loadDotEnv = (): ReadonlyArray<string> => {
  try {
    const { variables, warnings } = parseDotEnv(decodeText(readFileSync(".env")))
    for (const [name, value] of variables) process.env[name] ??= value
    return warnings
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    // A folder of this name is usually a Python environment.
    return code === "ENOENT" || code === "EISDIR" ? [] : [`.env is ignored: ${message}`]
  }
}
