/** Text cannot be read as a declaration; the message says why. */
export class SignatureError extends Error {
  override readonly name = "SignatureError"
}

const COMMENT_OR_STRING = /\/\/.*|\/\*[^]*?(?:\*\/|$)|"(?:[^"\\\n]|\\.)*"?/g

const withoutComments = (text: string): string =>
  text.replaceAll(COMMENT_OR_STRING, (found) => (found.startsWith('"') ? '""' : " "))

export const isName = (text: string): boolean => /^[A-Za-z_$][\w$]*$/.test(text)

/** The tokens of one declaration, read from left to right. */
export class Tokens {
  readonly #tokens: ReadonlyArray<string>
  #at = 0

  constructor(text: string) {
    this.#tokens = withoutComments(text).match(/[\w$]+|\S/g) ?? []
  }

  /** A token that was not taken yet; "" after the last. */
  peek(ahead = 0): string {
    return this.#tokens[this.#at + ahead] ?? ""
  }

  take(): string {
    return this.#tokens[this.#at++] ?? ""
  }

  /** Takes the next token if it is this one. */
  accept(token: string): boolean {
    if (this.peek() !== token) return false
    this.#at++
    return true
  }

  expect(token: string): void {
    if (!this.accept(token)) throw this.unexpected(show(token))
  }

  name(what: string): string {
    if (!isName(this.peek())) throw this.unexpected(what)
    return this.take()
  }

  /** Skips a group in brackets, if one comes next. */
  skipGroup(open: string, close: string): void {
    if (!this.accept(open)) return
    for (let depth = 1; depth > 0 && this.peek() !== "";) {
      const token = this.take()
      if (token === open) depth++
      else if (token === close) depth--
    }
  }

  unexpected(expected: string): SignatureError {
    return new SignatureError(
      `Unknown signature: expected ${expected} after ${show(this.peek(-1))}, but found ${show(this.peek())}`,
    )
  }
}

const show = (token: string): string => (token === "" ? "the end" : `'${token}'`)

const NEW_DECLARATION =
  /^\s*(?:event|function|error|constructor|fallback|receive|struct|enum|type|interface|contract)\b/

/** Splits text into declarations. Each ends with a semicolon, with its body, or before a line that begins another. */
export const splitDeclarations = (text: string): ReadonlyArray<string> => {
  const declarations: Array<string> = []
  let current = ""
  let depth = 0
  const end = () => {
    if (current.trim() !== "") declarations.push(current.trim())
    current = ""
  }
  for (const part of withoutComments(text).split(/([(){};\n])/)) {
    if (depth === 0 && NEW_DECLARATION.test(part)) end()
    // The members of an interface are declarations of their own.
    const isInterface = depth === 0 && part === "{" && /^\s*interface\b/.test(current)
    if (depth === 0 && (isInterface || part === ";" || part === "}")) {
      end()
      continue
    }
    current += part
    if (part === "(" || part === "{") depth++
    else if (part === ")" || part === "}") depth--
    if (depth === 0 && part === "}") end()
  }
  end()
  return declarations
}
