/* Parses the expressions of OpenZeppelin Monitor's conditions. */

/** An expression that cannot be read, or that has no equal in CEL. */
export class Untranslatable extends Error {
  override readonly name = "Untranslatable"
}

/** A literal of an expression. Numbers and booleans stay text, because the field decides what a value means. */
export type Value = string | ReadonlyArray<Value> | ReadonlyMap<string, Value>

export type Operator = "==" | "!=" | "<" | "<=" | ">" | ">=" | "contains" | "starts_with" | "ends_with"

export interface Comparison {
  /** A name, and then keys and indexes. */
  readonly path: readonly [string, ...ReadonlyArray<string | number>]
  readonly operator: Operator
  readonly value: Value
}

export type Expression = Comparison | { readonly junction: "and" | "or"; readonly operands: ReadonlyArray<Expression> }

const MAX_LENGTH = 65_536
const MAX_DEPTH = 32

const SPACE = /\s*/y
const NAME = /(?!(?:and|or|true|false|contains|starts_with|ends_with)\b)\w+/iy
const OPERATOR = /[=!<>]=|[<>]|(?:contains|starts_with|ends_with)\b/iy
const QUOTED = /'(?:[^'\\]|\\[^])*'|"(?:[^"\\]|\\[^])*"/y
const UNQUOTED = /-?\d+\.\d+\b|-?(?!(?:and|or)(?![\w-]))\w[\w-]*/iy

class Parser {
  readonly #text: string
  #at = 0
  #depth = 0

  constructor(text: string) {
    if (text.length > MAX_LENGTH) throw new Untranslatable(`it has more than ${MAX_LENGTH} characters`)
    this.#text = text
  }

  /** Parses a whole expression, in which AND binds tighter than OR. */
  expression(): Expression {
    return this.#chain("or", /or\b/iy, () => this.#chain("and", /and\b/iy, () => this.#operand()))
  }

  value(): Value {
    if (this.#accept(/\(/y)) return this.#items(/\)/y, "')'", () => this.value())
    if (this.#accept(/\[/y)) return this.#items(/\]/y, "']'", () => this.value())
    if (this.#accept(/\{/y)) return new Map(this.#items(/\}/y, "'}'", () => this.#member()))
    return this.#scalar()
  }

  end(what: string): void {
    this.#expect(/$/y, what)
  }

  #chain(junction: "and" | "or", keyword: RegExp, read: () => Expression): Expression {
    const operands = [read()]
    while (this.#accept(keyword)) operands.push(read())
    return operands.length === 1 ? operands[0]! : { junction, operands }
  }

  #operand(): Expression {
    if (this.#accept(/\(/y)) {
      const inner = this.#nested(() => this.expression())
      this.#expect(/\)/y, "AND, OR or ')'")
      return inner
    }
    const path = this.#path()
    const operator = this.#accept(OPERATOR)?.toLowerCase() as Operator | undefined
    if (operator !== undefined) return { path, operator, value: this.value() }
    // A boolean can stand alone.
    this.#expect(/(?=\)|(?:and|or)\b|$)/iy, "an operator such as == or contains")
    return { path, operator: "==", value: "true" }
  }

  #path(): Comparison["path"] {
    const path: [string, ...Array<string | number>] = [this.#expect(NAME, "the name of a field")]
    for (let opening = this.#accept(/[.[]/y); opening !== undefined; opening = this.#accept(/[.[]/y)) {
      path.push(opening === "." ? this.#expect(/\w+/y, "a key") : Number(this.#expect(/\d{1,9}/y, "an index")))
      if (opening === "[") this.#expect(/\]/y, "']'")
    }
    return path
  }

  #scalar(): string {
    const quoted = this.#accept(QUOTED)
    if (quoted === undefined) return this.#expect(UNQUOTED, "a value")
    return quoted.slice(1, -1).replaceAll(/\\([^])/g, (all, char) => (char === "\\" || char === quoted[0] ? char : all))
  }

  #member(): readonly [string, Value] {
    const key = this.#scalar()
    this.#expect(/:/y, "':'")
    return [key, this.value()]
  }

  #items<A>(closing: RegExp, what: string, read: () => A): ReadonlyArray<A> {
    const items: Array<A> = []
    while (!this.#accept(closing)) {
      if (items.length > 0) this.#expect(/,/y, `',' or ${what}`)
      items.push(this.#nested(read))
    }
    return items
  }

  #nested<A>(read: () => A): A {
    if (++this.#depth > MAX_DEPTH) throw new Untranslatable(`it is nested deeper than ${MAX_DEPTH} levels`)
    const result = read()
    this.#depth--
    return result
  }

  #accept(token: RegExp): string | undefined {
    SPACE.lastIndex = this.#at
    token.lastIndex = this.#at += SPACE.exec(this.#text)![0].length
    const found = token.exec(this.#text)?.[0]
    this.#at += found?.length ?? 0
    return found
  }

  #expect(token: RegExp, what: string): string {
    const found = this.#accept(token)
    if (found === undefined) throw new Untranslatable(`${what} is expected at character ${this.#at + 1}`)
    return found
  }
}

/** Parses the text of a condition. Throws `Untranslatable`. */
export const parseExpression = (text: string): Expression => {
  const parser = new Parser(text)
  const expression = parser.expression()
  parser.end("AND, OR or the end")
  return expression
}

/** Reads an array or tuple that was written inside quotes. Throws `Untranslatable`. */
export const parseValue = (text: string): Value => {
  const parser = new Parser(text)
  const value = parser.value()
  parser.end("the end of the quoted list")
  return value
}
