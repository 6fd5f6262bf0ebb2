import type { AbiParameter } from "viem"
import { MAX_LEVELS } from "../wire/abi.ts"
import { isName, SignatureError, Tokens } from "./solidity.ts"

/** The declarations of structs, enums, value types and contracts by their names. */
export class DeclaredTypes extends Map<string, string> {
  /** How many parameters were read with them. */
  parameters = 0
}

const INTEGER = /^u?int(\d*)$/
const OTHER = /^(address|bool|string|function|bytes([1-9]|[12]\d|3[0-2])?)$/

/** The elementary type in its full form, or null if there is none of that name. */
export const elementary = (type: string): string | null => {
  if (type === "byte") return "bytes1"
  const bits = INTEGER.exec(type)?.[1]
  if (bits === "") return `${type}256`
  if (bits !== undefined) return Number(bits) % 8 === 0 && Number(bits) > 0 && Number(bits) <= 256 ? type : null
  return OTHER.test(type) ? type : null
}

/**
 * The deepest nesting of tuples that is parsed, which protects the stack. A much lower limit is checked after parsing.
 */
export const MAX_DEPTH = 64
export const TOO_DEEP = `its tuples are nested too deep (the limit is ${MAX_LEVELS} levels)`

/** The most parameters of one declaration. Nested structs can expand a short text exponentially. */
const MAX_PARAMETERS = 10_000
const MAX_PARAMETERS_OF_ABI = 200_000

const LOCATIONS = new Set(["memory", "calldata", "storage"])

/** Reads the parameters of one declaration. Any word can be a name. Throws `SignatureError`. */
export class ParameterReader {
  readonly #types: DeclaredTypes
  #count = 0

  constructor(types: DeclaredTypes) {
    this.#types = types
  }

  /** A list in parentheses. */
  list(tokens: Tokens, mayBeIndexed: boolean, depth = 0): ReadonlyArray<AbiParameter> {
    const parameters: Array<AbiParameter> = []
    tokens.expect("(")
    while (!tokens.accept(")")) {
      parameters.push(this.#parameter(tokens, mayBeIndexed, depth))
      if (!tokens.accept(",") && tokens.peek() !== ")") throw tokens.unexpected("',' or ')'")
    }
    return parameters
  }

  /** The ABI type that the declaration of a type stands for. */
  declared(text: string, depth = 0): AbiParameter {
    const tokens = new Tokens(text)
    const keyword = tokens.take()
    tokens.name("a name")
    if (keyword === "enum") return { type: "uint8" }
    if (keyword === "contract" || keyword === "interface") {
      // Its events and functions would go unwatched.
      if (/\{\s*[^\s}]/.test(text))
        throw new SignatureError(`the body of this ${keyword} is not read; use its compiled ABI`)
      return { type: "address" }
    }
    if (keyword === "type") {
      tokens.expect("is")
      return this.#type(tokens, depth + 1)
    }
    const components: Array<AbiParameter> = []
    tokens.expect("{")
    do {
      components.push(this.#parameter(tokens, false, depth + 1))
      if (tokens.peek() !== "}") tokens.expect(";")
      while (tokens.peek() === ";") tokens.take()
    } while (!tokens.accept("}"))
    return { type: "tuple", components }
  }

  #parameter(tokens: Tokens, mayBeIndexed: boolean, depth: number): AbiParameter {
    // Etherscan shows indexed parameters as `index_topic_1 address from`.
    const isTopic = mayBeIndexed && /^index_topic_\d$/.test(tokens.peek())
    if (isTopic) tokens.take()
    const base = this.#type(tokens, depth)
    let { type } = base
    while (tokens.accept("[")) {
      type += `[${/^\d+$/.test(tokens.peek()) ? tokens.take() : ""}]`
      tokens.expect("]")
    }
    const indexed = isTopic || (mayBeIndexed && tokens.accept("indexed"))
    const hasLocation = !mayBeIndexed && depth === 0 && /^(bytes|string|tuple)$|\]$/.test(type)
    if (LOCATIONS.has(tokens.peek()) && (hasLocation || isName(tokens.peek(1)))) tokens.take()
    const name = isName(tokens.peek()) ? tokens.take() : ""
    return { ...base, type, name, ...(indexed ? { indexed } : {}) }
  }

  #type(tokens: Tokens, depth: number): AbiParameter {
    if (depth > MAX_DEPTH) throw new SignatureError(`${TOO_DEEP}, or a struct contains itself`)
    if (++this.#count > MAX_PARAMETERS) throw new SignatureError(`it has more than ${MAX_PARAMETERS} parameters`)
    if (++this.#types.parameters > MAX_PARAMETERS_OF_ABI)
      throw new SignatureError(`the ABI has more than ${MAX_PARAMETERS_OF_ABI} parameters, which is the limit`)
    if (tokens.accept("tuple") || tokens.peek() === "(") {
      const components = this.list(tokens, false, depth + 1)
      if (components.length === 0) throw new SignatureError("a tuple needs at least one component")
      return { type: "tuple", components }
    }
    let name = tokens.name("a type")
    while (tokens.accept(".")) name = tokens.name("a type")
    if (name === "address") tokens.accept("payable")
    const declaration = this.#types.get(name)
    if (declaration !== undefined) return this.declared(declaration, depth)
    const type = elementary(name)
    if (type !== null) return { type }
    throw new SignatureError(
      `Type "${name}" is not a valid ABI type; write address for a contract, uint8 for an enum and the members in parentheses for a struct`,
    )
  }
}
