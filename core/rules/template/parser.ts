/*
 * Parses the expressions in one tag of a template, and writes them out again as the code that MiniJinja runs. This lets
 * comparisons, arithmetic and filters be replaced with the versions that `expression.ts` writes. MiniJinja exposes no
 * syntax tree, but it has already accepted the template, so this parser reports no syntax errors.
 *
 * It is a recursive descent parser: `expression` reads `a if b else c`, `binary` reads one level of operators at a
 * time, and an operand is a value with its attributes, calls, filters and tests. On the way, the names of filters,
 * functions and secrets are recorded in `Names`, so that the caller can check them.
 *
 * For example, MiniJinja reads `1 < x < 5` as `(1 < x) < 5`, which is true even if x is 9. The parser writes two
 * comparisons instead, which mean `1 < x and x < 5`.
 */
import type { Expression } from "./expression.ts"
import { arithmetic, codeOf, comparison, filter, jsonOf, literalOf, numberLiteral, ownOf } from "./expression.ts"
import { checkedOf, withCheck } from "./holes.ts"
import { isName, isString, type Tag } from "./tokens.ts"

/** A name that a template relies on. */
export interface Use {
  readonly kind: "filter" | "test" | "function" | "method" | "secret" | "statement"
  readonly name: string
  readonly args: ReadonlyArray<Expression>
  readonly line: number
}

/** What the tags of one template share. */
export interface Names {
  readonly variables: Map<string, Omit<Expression, "code">>
  readonly uses: Array<Use>
  /** The lines with a `+` whose operands may be amounts or text. */
  readonly ambiguousLines: Set<number>
  /** Where `message` is read: as the variable, or as an attribute of something that may be a match. */
  readonly messageReads: Set<"variable" | "attribute">
}

const COMPARISONS = ["==", "!=", "<", "<=", ">", ">=", "in", "not"]
/** MiniJinja's binary operators, loosest first. All associate to the left. */
const LEVELS = [["or"], ["and"], COMPARISONS, ["+", "-"], ["~"], ["*", "/", "//", "%"], ["**"]]
/** Variables of an event that are never amounts, although a network may be named `1`. */
const TEXT_VARIABLES = new Set(["type", "id", "match_id", "monitor", "network"])
const CLOSERS: Readonly<Record<string, string>> = { "(": ")", "[": "]", "{": "}" }
/** Filters that take the name of a test, and its position. */
const TEST_POSITIONS = new Map(Object.entries({ select: 0, reject: 0, selectattr: 1, rejectattr: 1 }))

const conditional = (value: Expression, condition: string, other: Expression | null): Expression => {
  const write = (of: (part: Expression) => string) =>
    `${of(value)} if ${condition}${other === null ? "" : ` else ${of(other)}`}`
  const type = value.type === other?.type ? value.type : undefined
  return { code: write(({ code }) => code), json: write(jsonOf), type, own: ownOf([value, other ?? value]) }
}

/** A list, map, tuple, subscript or group. `parts` include its commas and colons. */
const enclosed = (open: string, parts: ReadonlyArray<Expression>): Expression => {
  const json = parts.map((part, index) => (parts[index + 1]?.code === ":" ? part.code : jsonOf(part)))
  return {
    code: [open, ...parts.map(({ code }) => code), CLOSERS[open]].join(" "),
    json: [open, ...json, CLOSERS[open]].join(" "),
    type: open === "(" && parts.length === 1 ? parts[0]!.type : "sequence",
    own: ownOf(parts),
  }
}

/** Rewrites the expressions of one tag. MiniJinja exposes no syntax tree, but it has accepted the syntax already. */
export class Parser {
  readonly #tag: Tag
  readonly #names: Names
  #at = 0
  /** Whether the value at hand may be printed. A condition may test a field that does not exist. */
  #mayPrint: boolean

  constructor(tag: Tag, names: Names) {
    this.#tag = tag
    this.#names = names
    this.#mayPrint = tag.open.startsWith("{{") || tag.tokens[0] === "set"
  }

  #used(value: Expression): Expression {
    return this.#mayPrint ? checkedOf(value) : value
  }

  /** The next token; empty at the end. */
  peek(): string {
    return this.#tag.tokens[this.#at] ?? ""
  }

  next(): string {
    return this.#tag.tokens[this.#at++] ?? ""
  }

  accept(token: string): boolean {
    return this.peek() === token && this.next() === token
  }

  use(kind: Use["kind"], name: string | undefined, args: Use["args"] = []): void {
    if (name !== undefined) this.#names.uses.push({ kind, name, args, line: this.#tag.line })
  }

  expression(): Expression {
    let value = this.binary()
    while (this.accept("if")) {
      const mayPrint = this.#mayPrint
      this.#mayPrint = false
      const condition = this.binary().code
      this.#mayPrint = mayPrint
      const other = this.accept("else") ? this.expression() : null
      const checked = conditional(checkedOf(value), condition, other && checkedOf(other))
      value = { ...conditional(value, condition, other), checked }
    }
    return value
  }

  binary(level = 0): Expression {
    const operators = LEVELS[level]
    if (operators === undefined) return this.filters(withCheck(this.#postfix(this.#unary()), this.#names.variables))
    if (operators === COMPARISONS && this.accept("not")) return { code: `not ${this.binary(level).code}`, own: "" }
    let left = this.binary(level + 1)
    let previous: Expression | null = null
    while (operators.includes(this.peek())) {
      const operator = this.accept("not") ? `not ${this.next()}` : this.next()
      const right = this.binary(level + 1)
      if (operators === COMPARISONS) {
        // MiniJinja reads `1 < x < 5` as `(1 < x) < 5`, which is always true.
        const isRange = previous !== null && /[<>]/.test(operator)
        const link = comparison(operator, isRange ? previous! : left, right)
        left = isRange ? { code: `(${left.code} and ${link.code})`, own: "" } : link
        previous = right
      } else if (isName(operator)) {
        const joined = (last: Expression) => ({
          code: `${left.code} ${operator} ${last.code}`,
          own: ownOf([left, last]),
        })
        left = { ...joined(right), checked: joined(checkedOf(right)) }
      } else {
        left =
          operator === "~" ? arithmetic("~", this.#used(left), this.#used(right)) : arithmetic(operator, left, right)
        if (operator === "+" && left.type === undefined) this.#names.ambiguousLines.add(this.#tag.line)
      }
    }
    return left
  }

  /** Parses the filters and tests that follow a value, and returns the whole rewritten expression. */
  filters(value: Expression): Expression {
    if (this.accept("|")) return this.filters(this.filter(value))
    if (!this.accept("is")) return value
    const not = this.accept("not") ? "not " : ""
    const name = this.next()
    this.use("test", name)
    const hasBareArgument = /^[\w"'[{+-]/.test(this.peek()) && !["and", "or", "else", "is", "if"].includes(this.peek())
    const args = hasBareArgument ? [this.#postfix(this.#unary())] : this.#arguments()
    return this.filters({ code: `${value.code} is ${not}${name}(${codeOf(args)})`, own: "" })
  }

  filter(value: Expression): Expression {
    const name = this.next()
    const args = this.#arguments()
    this.use("filter", name, args)
    if (name === "map") this.use("filter", literalOf(args[0]), args.slice(1))
    this.use("test", literalOf(args[TEST_POSITIONS.get(name) ?? -1]))
    if (name === "default" || name === "d") return filter(value, name, args)
    if (this.#tag.tokens[0] === "set") return filter(this.#used(value), name, args)
    // The result may still be replaced, as in `memo | trim or "none"`.
    return { ...filter(value, name, args), checked: value.checked && filter(value.checked, name, args) }
  }

  #arguments(): ReadonlyArray<Expression> {
    const args: Array<Expression> = []
    if (!this.accept("(")) return args
    while (this.peek() !== "" && !this.accept(")")) {
      const isKeyword = this.#tag.tokens[this.#at + 1] === "="
      const prefix = isKeyword ? this.next() + this.next() : this.peek().startsWith("*") ? this.next() : ""
      const value = this.expression()
      args.push({ code: prefix + value.code, json: prefix + jsonOf(value), type: value.type, own: value.own })
      this.accept(",")
    }
    return args
  }

  /** Parses and rewrites a list, map, tuple, subscript or group, after its opening bracket. */
  #brackets(open: string): Expression & { readonly isSingle: boolean } {
    const close = CLOSERS[open]!
    const parts: Array<Expression> = []
    while (this.peek() !== "" && !this.accept(close)) {
      parts.push(this.peek() === "," || this.peek() === ":" ? { code: this.next(), own: "" } : this.expression())
    }
    return { ...enclosed(open, parts), checked: enclosed(open, parts.map(checkedOf)), isSingle: parts.length === 1 }
  }

  #unary(): Expression {
    const token = this.next()
    if (token === "-") {
      const operand = this.#postfix(this.#unary())
      const code = /^\d/.test(operand.code) ? `-${operand.code}` : arithmetic("-", numberLiteral("0"), operand).code
      return { code: `(${code})`, type: "number", own: "" }
    }
    if (Object.hasOwn(CLOSERS, token)) return this.#brackets(token)
    if (/^\d/.test(token)) return numberLiteral(token)
    if (isString(token)) {
      const strings = [token]
      while (isString(this.peek())) strings.push(this.next())
      // As in `map(attribute="message.text")` and `match["message"]`.
      const isPath = /^[=[]$/.test(this.#tag.tokens[this.#at - 2] ?? "")
      if (isPath && /^.message[.'"]/.test(token)) this.#names.messageReads.add("attribute")
      return { code: strings.join(" "), type: "sequence", own: strings.map((text) => text.slice(1, -1)).join("") }
    }
    if (this.peek() === "(") this.use("function", token)
    if (token === "message") this.#names.messageReads.add("variable")
    const type = TEXT_VARIABLES.has(token) ? "sequence" : undefined
    return { own: "", type, ...this.#names.variables.get(token), code: token }
  }

  #postfix(value: Expression): Expression {
    const { code, own } = value
    if (this.accept(".")) {
      const name = this.next()
      if (code === "secrets") this.use("secret", name)
      if (this.peek() === "(") this.use("method", name)
      const path = `${code}.${name}`
      if (name === "message" && !/\b(?:event|args)\b/.test(code) && !this.#names.variables.has(path)) {
        this.#names.messageReads.add("attribute")
      }
      return this.#postfix({ code: path, type: this.#names.variables.get(path)?.type, own })
    }
    if (this.accept("[")) {
      if (code === "secrets") this.use("secret", literalOf({ code: this.peek(), own }))
      const index = this.#brackets("[")
      return this.#postfix({ code: code + index.code, type: index.isSingle ? undefined : "sequence", own })
    }
    if (this.peek() !== "(") return value
    const args = this.#arguments()
    const json = code === "dict" ? `dict(${args.map(jsonOf).join(", ")})` : undefined
    const fields = code === "namespace" ? args : undefined
    // A macro or a joiner may print punctuation.
    return this.#postfix({ code: `${code}(${codeOf(args)})`, json, fields, own: `,${ownOf([value, ...args])}` })
  }
}
