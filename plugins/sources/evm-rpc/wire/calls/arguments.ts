import { keccak256, stringToBytes } from "viem/utils"

const WORD = 64

class Misfit extends Error {}

/**
 * Reads ABI-encoded arguments by position, as the most lenient contracts do: it ignores the unused bits of a word, and
 * whatever follows the arguments. A strict decoder would let such bits hide a call that runs all the same.
 */
export class Arguments {
  readonly #digits: string

  /** `digits` is lower-case hex without `0x`. */
  constructor(digits: string) {
    this.#digits = digits
  }

  #at(start: number, length: number): string {
    if (start + length > this.#digits.length) throw new Misfit()
    return this.#digits.slice(start, start + length)
  }

  #tail(i: number): Arguments {
    return new Arguments(this.#digits.slice(2 * Number(this.integer(i))))
  }

  word(i: number): string {
    return `0x${this.#at(i * WORD, WORD)}`
  }

  integer(i: number, bits = 256): bigint {
    return BigInt.asUintN(bits, BigInt(this.word(i)))
  }

  address(i: number): string {
    return `0x${this.word(i).slice(-40)}`
  }

  bytes(i: number): string {
    const tail = this.#tail(i)
    return `0x${tail.#at(WORD, 2 * Number(tail.integer(0)))}`
  }

  list<A>(i: number, read: (items: Arguments, i: number) => A): ReadonlyArray<A> {
    const tail = this.#tail(i)
    const length = Number(tail.integer(0))
    tail.#at(WORD, length * WORD)
    const items = new Arguments(tail.#digits.slice(WORD))
    return Array.from({ length }, (_, at) => read(items, at))
  }
}

/** Runs `read` on ABI-encoded arguments; undefined if the digits end before what is read. */
export const readArguments = <A>(digits: string, read: (args: Arguments) => A): A | undefined => {
  try {
    return read(new Arguments(digits))
  } catch (error) {
    if (error instanceof Misfit) return undefined
    throw error
  }
}

/** The Keccak hash of a signature. The text is hashed as it is, as contracts do. */
export const hashOfText = (signature: string): string => keccak256(stringToBytes(signature))

export const selectorOf = (signature: string): string => hashOfText(signature).slice(0, 10)

/** Finds the entry for the function that an input calls. The hashes are made at the first use. */
export const byFunction = <A>(table: Readonly<Record<string, A>>) => {
  let entries: ReadonlyMap<string, readonly [signature: string, entry: A]> | undefined
  return (input: string) => {
    entries ??= new Map(Object.entries(table).map((entry) => [selectorOf(entry[0]), entry]))
    return entries.get(input.slice(0, 10))
  }
}
