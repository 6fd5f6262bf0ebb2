import type { AbiEvent, AbiFunction, AbiParameter } from "viem"
import { type DeclaredTypes, ParameterReader } from "./parameters.ts"
import { SignatureError, Tokens } from "./solidity.ts"

/** What a selector can name by a signature. */
export type ItemKind = "event" | "function"

export type AbiItem<Kind extends ItemKind> = Kind extends "event" ? AbiEvent : AbiFunction

/** An example of a signature, for messages. */
const EXAMPLES = {
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  function: "function transfer(address to, uint256 value)",
} as const

/** Says what a signature looks like. */
export const expectedSignature = (kind: ItemKind): string => `expected a signature such as ${EXAMPLES[kind]}`

/** The most characters of a signature: far more than any real one has, and few enough to parse any input quickly. */
export const MAX_SIGNATURE = 4096

/** Builds an event or function. Outputs are omitted, because calls do not contain them. */
export const makeItem = <Kind extends ItemKind>(
  kind: Kind,
  name: string,
  inputs: ReadonlyArray<AbiParameter>,
  anonymous: boolean,
): AbiItem<Kind> => {
  const item: AbiEvent | AbiFunction =
    kind === "event"
      ? { type: "event", name, inputs, anonymous }
      : { type: "function", name, inputs, outputs: [], stateMutability: "nonpayable" }
  return item as AbiItem<Kind>
}

/** Parses a signature as Solidity, ethers or viem writes it, or says what is wrong with it. */
export const parseSignature = <Kind extends ItemKind>(
  kind: Kind,
  text: string,
  types: DeclaredTypes,
): AbiItem<Kind> | string => {
  if (text.length > MAX_SIGNATURE)
    return `the signature has ${text.length} characters; at most ${MAX_SIGNATURE} are read`
  const tokens = new Tokens(text)
  if (!tokens.accept(kind)) return `'${text}' does not begin with '${kind}'; ${expectedSignature(kind)}`
  const parsed = orMessage(() => {
    const name = tokens.name("a name")
    const inputs = new ParameterReader(types).list(tokens, kind === "event")
    const anonymous = kind === "event" && tokens.accept("anonymous")
    if (kind === "function") skipModifiersAndBody(tokens)
    tokens.accept(";")
    tokens.expect("")
    return makeItem(kind, name, inputs, anonymous)
  })
  return typeof parsed === "string" ? `${parsed} (${expectedSignature(kind)})` : parsed
}

/** A word or the `@` of ethers' gas limit, but not the start of a second function, which would go unwatched. */
const MODIFIER = /^(?!function$)[\w$@]+$/

const skipModifiersAndBody = (tokens: Tokens): void => {
  while (MODIFIER.test(tokens.peek())) {
    tokens.take()
    tokens.skipGroup("(", ")")
  }
  tokens.skipGroup("{", "}")
}

/** What is wrong with the declaration of a type, or with the types that it names; null if nothing is. */
export const typeProblem = (text: string, types: DeclaredTypes): string | null => {
  if (text.length > MAX_SIGNATURE) return `the type has ${text.length} characters; at most ${MAX_SIGNATURE} are read`
  const parsed = orMessage(() => new ParameterReader(types).declared(text))
  return typeof parsed === "string" ? parsed : null
}

export const orMessage = <A>(parse: () => A): A | string => {
  try {
    return parse()
  } catch (error) {
    if (error instanceof SignatureError) return error.message
    throw error
  }
}
