import type { FieldValue } from "../../../../../core/plugin/index.ts"
import { isWord, type NamedParameter } from "../../wire/abi.ts"
import { compileArguments } from "../../wire/decode.ts"
import { compileFit } from "../../wire/fit.ts"
import { HASH_LENGTH } from "../../wire/values.ts"

/** Turns an answer into a value. Null if the call reverted, or the answer does not fit the type. */
export type Decode = (answer: string | null) => FieldValue

const PADDED_WORD = /^0x.{64}0*$/

/** Makes the decoder of a function's answer. A single return value becomes that value, and several become a record. */
export const outputDecoder = (outputs: ReadonlyArray<NamedParameter>): Decode => {
  const decode = compileArguments({ signature: "", parameters: outputs, firstTopic: 0 })
  const single = outputs.length === 1 ? outputs[0]! : null
  return (answer) => {
    if (answer === null) return null
    // Early tokens return their symbol and name as bytes32, and Vyper's early proxies pad every answer with zeros.
    const text = single?.type === "string" && PADDED_WORD.test(answer) ? textOfWord(answer.slice(0, HASH_LENGTH)) : null
    if (text !== null) return text
    try {
      const values = decode([], answer)
      return single === null
        ? Object.fromEntries(outputs.map(({ name }) => [name, values[name]!]))
        : values[single.name]!
    } catch {
      return null
    }
  }
}

/** Whether an answer is the encoding of one string, bytes or array of words. */
const isDynamic = (answer: string): boolean => {
  const offset = Number(answer.slice(0, 66))
  const length = Number(`0x${answer.slice(66, 130)}`)
  const words = (answer.length - 130) / 64
  return offset === 32 && length > 0 && (words === length || words === Math.ceil(length / 32))
}

/** Whether an answer that decodes is within the bounds of its types. It may have more values than are declared. */
export const exactFit = (outputs: ReadonlyArray<NamedParameter>): ((answer: string) => boolean) => {
  if (!outputs.every(({ type }) => isWord(type))) return () => true
  const fits = compileFit(outputs)
  return (answer) => fits([], answer.slice(0, 2 + 64 * outputs.length)) && !(outputs.length === 1 && isDynamic(answer))
}

const textOfWord = (word: string): string | null => {
  const [text, ...padding] = Buffer.from(word.slice(2), "hex").toString().split("\0")
  return padding.every((part) => part === "") ? text! : null
}

/** Reads the low bytes of a word, where Solidity stores the first variable of a slot. */
export const slotDecoder =
  (type: string): Decode =>
  (word) => {
    if (word === null) return null
    if (type === "address") return `0x${word.slice(-40)}`
    if (type === "bool") return !word.endsWith("00")
    const size = Number(type.replace(/^\D+/, ""))
    if (type.startsWith("bytes")) return `0x${word.slice(-2 * size)}`
    return type.startsWith("uint") ? BigInt.asUintN(size, BigInt(word)) : BigInt.asIntN(size, BigInt(word))
  }
