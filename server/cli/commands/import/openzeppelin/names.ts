import { Predicate } from "effect"
import type { Variable } from "../../../files/new-files.ts"
import type { Secret } from "./format.ts"
import type { Source } from "./read.ts"

/** Hands out names that differ in more than case, as file names must on some systems. */
export class UniqueNames {
  readonly #taken: Set<string>
  readonly #counts = new Map<string, number>()
  readonly #separator: string

  constructor(separator: string, taken: ReadonlyArray<string> = []) {
    this.#separator = separator
    this.#taken = new Set(taken.map((name) => name.toLowerCase()))
  }

  take(wanted: string): string {
    let name = wanted
    let count = this.#counts.get(wanted) ?? 1
    while (this.#taken.has(name.toLowerCase())) name = `${wanted}${this.#separator}${++count}`
    this.#counts.set(wanted, count)
    this.#taken.add(name.toLowerCase())
    return name
  }
}

/** The most characters that one text gives an id. Two such parts and a suffix must fit into it. */
const MAX_WORDS = 50

/** As much of a text as can be part of an id and a file name. */
export const idOf = (text: string, fallback: string): string =>
  text
    .normalize("NFKD")
    .replaceAll(/\p{M}/gu, "")
    .replaceAll(/[^\w]+/g, "-")
    .replace(/^[-_]+/, "")
    .slice(0, MAX_WORDS)
    .replace(/-$/, "") || fallback

const VARIABLE = /^[A-Za-z_]\w*$/

/** The text of a plain secret, or else null. */
export const plainValue = (secret: Secret): string | null => {
  if (typeof secret === "string") return secret
  return secret.type.toLowerCase() === "plain" ? secret.value : null
}

/** The variable that holds a secret, or else null. */
const variableOf = (secret: unknown): string | null => {
  const { type, value } = Predicate.isObject(secret) ? secret : { type: null, value: null }
  return /^environment$/i.test(String(type)) && typeof value === "string" && VARIABLE.test(value) ? value : null
}

const variablesIn = (json: unknown): ReadonlyArray<string> => {
  const own = variableOf(json)
  if (own !== null) return [own]
  return Predicate.isObjectKeyword(json) ? Object.values(json).flatMap(variablesIn) : []
}

/** Says where a secret's value is, without showing it. */
export const placeOf = (secret: Secret, file: string): string => {
  const variable = variableOf(secret)
  if (variable !== null) return `the variable ${variable}`
  if (typeof secret === "string" || plainValue(secret) !== null) return file
  return /^environment$/i.test(secret.type) ? `the variable that ${file} names` : "HashiCorp Cloud Vault"
}

/** The variables of the `.env`. Each method returns the reference for a seed. */
export class Variables {
  readonly #all = new Map<string, Variable>()
  readonly #names: UniqueNames

  constructor(sources: ReadonlyArray<Source>) {
    this.#names = new UniqueNames("_", variablesIn(sources.map(({ json }) => json)))
  }

  get all(): ReadonlyArray<Variable> {
    return [...this.#all.values()]
  }

  /** A new variable. Without a value, the comment must tell the user what to set it to. */
  add(words: string, value: string | undefined, comment: string): string {
    const name = this.#names.take(words.toUpperCase().replaceAll(/\W+/g, "_"))
    this.#all.set(name, { name, value, comment })
    return `env:${name}`
  }

  /** The variable of a URL, token or header. */
  of(secret: Secret, words: string, { name: origin, file }: Source): string {
    const name = variableOf(secret)
    if (name !== null) {
      this.#all.set(name, { name, value: undefined, comment: "the value that it has for OpenZeppelin Monitor" })
      return `env:${name}`
    }
    const value = plainValue(secret)?.trim()
    return value === undefined || value === "" || /\p{Cc}/u.test(value)
      ? this.add(words, undefined, `the secret for ${origin}, from ${placeOf(secret, file)}, as one line`)
      : this.add(words, value, `from ${origin}`)
  }
}
