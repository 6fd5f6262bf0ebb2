/* Reads a `.env` file. It imports no package, because the demo's first line waits for it. */
import { lstatSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { decodeText, notUtf8 } from "../../../core/base/decode-text.ts"

/** One assignment, which can span lines if it is quoted, or else any one line. */
const ENTRY =
  /^[^\S\n]*(?:export[^\S\n]+)?(?<name>[A-Za-z_][\w.-]*)[^\S\n]*=(?:[^\S\n]*(?:"(?<double>(?:\\[^]|[^"\\])*)"|'(?<single>[^']*)')[^\S\n]*(?:#.*)?|(?![^\S\n]*["'])(?<plain>.*))$|^.+$/gm

interface DotEnv {
  readonly variables: Map<string, string>
  readonly warnings: ReadonlyArray<string>
  /** Why the file must not be used at all. It then has no variables. */
  readonly problem?: string
  /** Whether a part that was not read may set a token of the API. */
  readonly mayHideToken?: boolean
  /** Whether a line that was not read may name the database. */
  readonly mayHideDatabase?: boolean
}

/**
 * Parses a `.env` file. Node's `parseEnv` is not used, because it cuts a password at a `#` and drops malformed lines,
 * both silently. Warnings quote no values.
 */
export const parseDotEnv = (content: string): DotEnv => {
  const text = content.replaceAll(/\r\n?/g, "\n")
  const variables = new Map<string, string>()
  const warnings: Array<string> = []
  let mayHideToken = false
  let mayHideDatabase = false
  for (const match of text.matchAll(ENTRY)) {
    const { name, double, single, plain } = match.groups!
    const warn = (message: string) =>
      warnings.push(`.env line ${text.slice(0, match.index).split("\n").length} ${message}`)
    if (name === undefined) {
      if (!/^\s*(#|$)/.test(match[0])) warn("is ignored: expected NAME=value, with matching quotes if any")
      mayHideToken ||= /^[^#]*BLOCKWATCHER_(API_TOKEN|TOKENS_FILE)/.test(match[0])
      mayHideDatabase ||= /^[^#]*BLOCKWATCHER_DATABASE_URL/.test(match[0])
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
  return { variables, warnings, ...(mayHideToken && { mayHideToken }), ...(mayHideDatabase && { mayHideDatabase }) }
}

/** Whether something has this path, even a link whose target is not mounted. */
const hasEntry = (path: string): boolean => {
  try {
    lstatSync(path)
    return true
  } catch {
    return false
  }
}

/** Reads the `.env` of a directory. A file that is absent or unreadable has no variables. */
export const readDotEnvIn = (directory: string): DotEnv => {
  const path = join(directory, ".env")
  try {
    const text = decodeText(readFileSync(path))
    return text === null
      ? { variables: new Map(), warnings: [], problem: `${path} ${notUtf8(path)}` }
      : parseDotEnv(text)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const exists = hasEntry(path)
    // A folder of this name is usually a Python environment.
    const isAbsent = (code === "ENOENT" && !exists) || code === "EISDIR"
    return {
      variables: new Map(),
      warnings: isAbsent ? [] : [`.env is ignored: ${message}`],
      mayHideToken: exists && !isAbsent,
    }
  }
}
