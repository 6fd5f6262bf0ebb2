/*
 * Rewrites a user's template before MiniJinja runs it. Amounts need exact arithmetic, but MiniJinja cannot override its
 * operators. And `assemble` must be able to tell printed values from the template's own text.
 *
 * 1. Split the source into text and tags. Text stays as it is.
 * 2. In each tag, `Parser` turns operators and numeric filters into calls of exact ones. Assignments record what is
 *    known of their variables, such as whether they are numbers.
 * 3. Enclose each output tag in marks, unless its output may become a value, as in a macro.
 *
 * For example, `{{ a + 1 }}` becomes a call of an exact addition between two marks, so an `a` of 30 digits keeps them
 * all. Each tag keeps its number of lines, so an error in line 7 of the result is in line 7 of what the user wrote.
 */
import { BLOCK, type Expression, ownOf } from "./expression.ts"
import { checkedOf, pathOf } from "./holes.ts"
import { END, FRAGMENT, QUOTING, VALUE } from "./marks.ts"
import { type Names, Parser } from "./parser.ts"
import { isName, lineBreaks, type Tag, tokenize } from "./tokens.ts"

const UNKNOWN = { own: "" }

/**
 * Records what is known of the value that these variables get. Scopes are not tracked, so a name has a type only if all
 * its assignments so far agree.
 */
const assign = ({ variables }: Names, targets: ReadonlyArray<string>, value: Omit<Expression, "code">) => {
  for (const name of targets.filter(isName)) {
    const before = variables.get(name) ?? value
    const type = targets.length === 1 && before.type === value.type ? value.type : undefined
    const json = before.json === value.json ? value.json : undefined
    const path = targets.length === 1 && !variables.has(name) ? value.path : undefined
    variables.set(name, { type, json, path, own: ownOf([{ code: name, own: before.own + value.own }]) })
  }
  const assignField = (path: string, type: Expression["type"]) =>
    variables.set(path, { type: (variables.get(path) ?? { type }).type === type ? type : undefined, own: "" })
  const target = targets.join("")
  if (targets.includes(".")) assignField(target, value.type)
  for (const { code, type } of value.fields ?? []) assignField(`${target}.${code.split("=", 1)[0]}`, type)
}

/**
 * Rewrites a `set` so that a second variable keeps the value's form for `tojson`. Large numbers in a map then stay
 * numbers.
 */
const setWithJson = (names: Names, name: string, value: Expression): string => {
  const copy = `__json_${name}`
  assign(names, [name], { ...value, json: `${copy}|default(${name})`, path: undefined })
  return value.json === value.code
    ? `set ${name} = ${value.code} %}{% set ${copy} = ${name}`
    : `set (${name}, ${copy}) = [${value.code}, ${value.json}]`
}

/** Rewrites a statement. `captures` is true if it opens a block whose output becomes a value. */
const statement = (tag: Tag, names: Names): { readonly code: string; readonly captures: boolean } => {
  const parser = new Parser(tag, names)
  const keyword = parser.next()
  const code = [keyword]
  const copyUntil = (...ends: ReadonlyArray<string>) => {
    const from = code.length
    while (parser.peek() !== "" && !ends.includes(parser.peek())) code.push(parser.next())
    return code.slice(from)
  }
  let captures = ["macro", "call", "filter"].includes(keyword)
  switch (keyword) {
    case "for": {
      const targets = copyUntil("in")
      code.push(parser.next())
      const items = parser.binary()
      code.push(items.code)
      assign(names, targets, { own: items.own })
      if (parser.accept("if")) code.push("if", parser.expression().code)
      break
    }
    case "set":
    case "with":
    case "macro":
      while (parser.peek() !== "") {
        const targets = copyUntil("=", "|")
        const isAssigned = parser.accept("=")
        const value = isAssigned ? parser.expression() : parser.filters(BLOCK)
        if (value !== BLOCK) code.push(isAssigned ? "=" : "|", value.code)
        if (keyword === "set" && targets.length === 1 && value.json !== undefined) {
          return { code: setWithJson(names, targets[0]!, value), captures }
        }
        assign(
          names,
          targets,
          keyword === "macro" ? UNKNOWN : { ...value, json: undefined, path: pathOf(value.code, names.variables) },
        )
        captures ||= keyword === "set" && !isAssigned
        if (keyword === "set") break
      }
      break
    case "call":
      if (parser.peek() === "(") {
        assign(names, copyUntil(")"), UNKNOWN)
        code.push(parser.next())
      }
      code.push(parser.expression().code)
      break
    case "filter":
      code.push(parser.filters(parser.filter(BLOCK)).code)
      break
    case "if":
    case "elif":
    case "do":
      code.push(parser.expression().code)
      break
    case "block":
      assign(names, copyUntil(), UNKNOWN)
      break
    case "include":
    case "import":
    case "from":
    case "extends":
      if (!tag.tokens.includes("ignore")) parser.use("statement", keyword)
  }
  copyUntil()
  return { code: code.join(" "), captures }
}

/** Replaces a tag's code. It keeps the number of lines, so that errors name the line that the user wrote. */
const withCode = ({ open, close, source }: Tag, code: string): string =>
  `${open} ${code}${"\n".repeat(Math.max(0, lineBreaks(source) - lineBreaks(code)))} ${close}`

/** Encloses an output tag in marks. Comments take over its whitespace control. */
const marked = (tag: Tag, { code, own }: Expression): string => {
  const mark = own.includes('"') ? QUOTING : /[,:[\]{}]/.test(own) ? FRAGMENT : VALUE
  const before = tag.open.endsWith("-") ? "{#- #}" : ""
  const after = tag.close.startsWith("-") ? "{# -#}" : ""
  return before + mark + withCode(tag, code) + END + after
}

/** A rewritten template. `code` consists of `parts`, one for each of the source's `tags` and texts. */
export interface Rewritten extends Names {
  readonly code: string
  readonly tags: ReadonlyArray<Tag | string>
  readonly parts: ReadonlyArray<string>
  /** Whether all that it prints outside marks is its own text. */
  readonly marksAllValues: boolean
}

/** Rewrites a template, whose syntax must be valid, and collects the names that it uses. */
export const rewrite = (source: string): Rewritten => {
  const names: Names = { variables: new Map(), uses: [], ambiguousLines: new Set(), messageReads: new Set() }
  let openCaptures = 0
  const tags = tokenize(source)
  // These can turn any output into a value, which must not contain marks. Stand-ins still protect their strings.
  const reusesOutput = tags.some(
    (tag) => typeof tag !== "string" && /^for .* recursive$|^block \w/.test(tag.tokens.join(" ")),
  )
  const parts = tags.map((part) => {
    if (typeof part === "string") return part
    if (part.open.startsWith("{%")) {
      const { code, captures } = statement(part, names)
      openCaptures += Number(captures) - Number(/^end(?:set|macro|call|filter)$/.test(code))
      return withCode(part, code)
    }
    const value = checkedOf(new Parser(part, names).expression())
    return openCaptures > 0 || reusesOutput ? withCode(part, value.code) : marked(part, value)
  })
  const printsBlocks = tags.some((tag) => typeof tag !== "string" && /^end(?:call|filter)$/.test(tag.tokens.join(" ")))
  return { ...names, code: parts.join(""), tags, parts, marksAllValues: !reusesOutput && !printsBlocks }
}
