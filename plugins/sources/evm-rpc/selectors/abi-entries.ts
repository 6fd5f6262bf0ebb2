import { Predicate } from "effect"
import { isTextTooDeep, jsonSize, tooDeep, tooLarge } from "../../../../core/plugin/index.ts"
import { splitDeclarations } from "./solidity.ts"

/** The keys under which tools keep an ABI: artifacts, the metadata of solc, the API of Etherscan. */
const WRAPPERS = ["abi", "output", "result"]

const MAX_WRAPPERS = 8

/** An artifact also holds bytecode, and often a syntax tree. */
const MAX_BYTES = 16 * 2 ** 20

/** Whether text is meant as JSON: no declaration begins like this. */
export const looksLikeJson = (text: string): boolean => /^\s*["[{]/.test(text)

/** The entries of an ABI in any of the forms that tools write, or what is wrong with it. */
export const entriesOf = (abi: unknown, depth = 0): ReadonlyArray<unknown> | string => {
  if (depth === 0 && jsonSize(abi, MAX_BYTES) > MAX_BYTES) return `it ${tooLarge(MAX_BYTES)}`
  if (Array.isArray(abi)) return abi
  if (typeof abi === "string") {
    if (!looksLikeJson(abi)) return splitDeclarations(abi)
    if (isTextTooDeep(abi)) return `it ${tooDeep()}`
    try {
      return entriesOf(JSON.parse(abi.trim()), depth + 1)
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error
      return `it is not valid JSON: ${error.message}`
    }
  }
  if (Predicate.isObject(abi) && depth < MAX_WRAPPERS) {
    const key = WRAPPERS.find((one) => one in abi)
    if (key !== undefined) return entriesOf(abi[key], depth + 1)
    if ("type" in abi) return [abi]
  }
  return "expected a list of ABI items or signatures, or an artifact that has one under the key abi"
}
