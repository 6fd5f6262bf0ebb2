import { Refusal } from "./exact.ts"
import { Renderer } from "./renderer.ts"
import type { Rewritten } from "./rewrite.ts"
import { isName, lineBreaks, type Tag, tokenize } from "./tokens.ts"

/** A token of the rewritten template, and the tag that the user wrote. */
interface Place {
  readonly written: Tag
  readonly tokens: ReadonlyArray<string>
  readonly index: number
}

const MAX_QUOTED = 200
const MAX_PATH_TOKENS = 60

/** A variable with its attributes and simple subscripts, at the end of tokens that are joined with spaces. */
const PATH = /(?:^|[^.|] )([a-z_]\w*(?: \. \w+| \[ \S+ \])*)$/i

const pathBefore = (tokens: ReadonlyArray<string>, end: number): string | undefined =>
  PATH.exec(tokens.slice(Math.max(0, end - MAX_PATH_TOKENS), end).join(" "))?.[1]?.replaceAll(" ", "")

/**
 * Rewrites a token so that `a.b` becomes `a["b"]`. The engine reports the line of the last value that it loaded, and
 * `"b"` is such a value.
 */
const spreadToken = (tokens: ReadonlyArray<string>, index: number): string => {
  const isRead = (dot: number) =>
    tokens[dot] === "." && isName(tokens[dot + 1]!) && !/^[(=]$/.test(tokens[dot + 2] ?? "")
  if (isRead(index)) return "["
  return isRead(index - 1) ? `"${tokens[index]}"]` : tokens[index]!
}

/** Gives each token a line of its own. Returns that template, and the place of each of its lines. */
const spread = ({ tags, parts }: Rewritten) => {
  const places: Array<Place | undefined> = [undefined, undefined]
  let code = ""
  const add = (text: string, place?: Place) => {
    code += text
    for (let left = lineBreaks(text); left > 0; left--) places.push(place)
  }
  for (const [at, written] of tags.entries()) {
    if (typeof written === "string") {
      add(written)
      continue
    }
    for (const piece of tokenize(parts[at]!)) {
      if (typeof piece === "string") {
        add(piece)
        continue
      }
      const { open, tokens, close } = piece
      add(open)
      for (const index of tokens.keys()) add(`\n${spreadToken(tokens, index)}`, { written, tokens, index })
      add(` ${close}`)
    }
  }
  return { places, renderer: new Renderer(code) }
}

/** What an attribute or a simple subscript was read from. At the end of a subscript, two reads share a line. */
const containerAt = ({ tokens, index }: Place): string | undefined =>
  tokens[index - 1] === (tokens[index + 1] === "]" ? "[" : ".") ? pathBefore(tokens, index - 1) : undefined

/** The tag, or for a long one the last field that it read. */
const whereIs = ({ written, tokens, index }: Place): string => {
  const tag = written.source.replaceAll(/\s+/g, " ")
  if (tag.length <= MAX_QUOTED) return `in ${tag}`
  const dot = tokens.lastIndexOf(".", index)
  const field = dot < 0 ? undefined : pathBefore(tokens, dot + 2)
  return field === undefined ? `in ${tag.slice(0, MAX_QUOTED)}…` : `near ${field}`
}

/**
 * Adds the failed expression to the error of a rendering. The engine names only a line, and its debug mode is far too
 * slow. So this renders again, with one token on each line.
 */
export const makeLocator = (rewritten: Rewritten) => {
  let spreadOut: ReturnType<typeof spread> | undefined
  return (error: unknown, variables: string): unknown => {
    const { places, renderer } = (spreadOut ??= spread(rewritten))
    try {
      renderer.render(variables)
      return error
    } catch (again) {
      if (!(again instanceof Refusal && error instanceof Refusal) || error.line === undefined) return error
      const { line, reason } = again
      const place = line === undefined ? undefined : places[line]
      if (place === undefined || reason !== error.reason) return error
      const missing = reason === "undefined value" ? containerAt(place) : undefined
      const what = missing === undefined ? reason : `${missing} is undefined`
      return new Refusal(`${what}, ${whereIs(place)}`, { line: place.written.line })
    }
  }
}
