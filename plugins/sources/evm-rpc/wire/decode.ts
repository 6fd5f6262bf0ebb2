import type { AbiParameter, Hex } from "viem"
import { decodeAbiParameters } from "viem/utils"
import { type Fields, type FieldValue, FORM } from "../../../../core/plugin/index.ts"
import { formName, isWord, itemType, type NamedParameter } from "./abi.ts"
import { areDigits } from "./values.ts"

/**
 * Decodes the arguments of a log from its topics and data, or of a call from its data. Throws if they do not fit.
 * Reading a value later throws only if its digits are not hex.
 */
export type DecodeArguments = (topics: ReadonlyArray<string>, data: string) => Fields

/** An event or function. */
export interface Encoded {
  readonly signature: string
  readonly parameters: ReadonlyArray<NamedParameter>
  /** The topic of the first indexed parameter: 1, or 0 in an anonymous event. */
  readonly firstTopic: number
}

type Read = (topics: ReadonlyArray<string>, data: string) => FieldValue

/** Hex digits of a word. */
const WORD = 64

/** Reads a value from the 64 hex digits of its word. */
const wordReader = (type: string): ((word: string) => FieldValue) => {
  if (type === "address") return (word) => hexOf(word.slice(24))
  if (type === "bool") return (word) => word.charCodeAt(WORD - 1) === 49
  if (type.startsWith("uint")) return (word) => BigInt(`0x${word}`)
  if (type.startsWith("int")) return (word) => BigInt.asIntN(256, BigInt(`0x${word}`))
  const digits = 2 * Number(type.slice("bytes".length))
  return (word) => hexOf(word.slice(0, digits))
}

/** Hex digits in lower case, with `0x`. Throws if a node sent other characters. */
const hexOf = (digits: string): string => {
  // The result is one flat string, which is faster to check, hash and compare than a slice.
  const hex = `0x${digits}`.toLowerCase()
  if (!areDigits(hex, 2)) throw new Error(`'${digits}' is not hex`)
  return hex
}

const ZEROS = "0".repeat(WORD - 1)

const checkBool = (word: string, name: string): void => {
  const last = word.charCodeAt(WORD - 1)
  if (!word.startsWith(ZEROS) || (last !== 48 && last !== 49))
    throw new Error(`the argument '${name}' is not a bool: its word is neither 0 nor 1`)
}

/** Compiles the decoder of the arguments of an event or function. */
export const compileArguments = (encoded: Encoded): DecodeArguments =>
  encoded.parameters.every(({ indexed, type }) => indexed || isWord(type))
    ? compileWords(encoded)
    : compileDynamic(encoded)

const topicReader = (type: string, topic: number): Read => {
  if (!isWord(type)) return (topics) => hexOf(topics[topic]!.slice(2))
  const read = wordReader(type)
  return (topics) => read(topics[topic]!.slice(2))
}

/** Compiles the decoder of arguments that are all words at fixed offsets. Each is decoded when it is accessed. */
const compileWords = ({ signature, parameters, firstTopic }: Encoded): DecodeArguments => {
  let nextTopic = firstTopic
  let word = 0
  const bools: Array<readonly [name: string, topic: number | null, start: number]> = []
  const reads = parameters.map(({ name, type, indexed }): Read => {
    if (indexed) {
      const topic = nextTopic++
      if (type === "bool") bools.push([name, topic, 2])
      return topicReader(type, topic)
    }
    const start = 2 + WORD * word++
    if (type === "bool") bools.push([name, null, start])
    const read = wordReader(type)
    return (_, data) => read(data.slice(start, start + WORD))
  })
  const dataLength = 2 + WORD * word
  const Arguments = lazyRecord(formName(signature, parameters), parameters, reads)
  return (topics, data) => {
    if (data.length < dataLength)
      throw new Error(`the data has ${(data.length - 2) / 2} bytes, its parameters need ${(dataLength - 2) / 2}`)
    for (const [name, topic, start] of bools)
      checkBool((topic === null ? data : topics[topic]!).slice(start, start + WORD), name)
    return new Arguments(topics, data)
  }
}

/**
 * A class that decodes each value on access, because most are never read. Instances have no members
 * other than the arguments, so an argument of another event is absent whatever its name.
 */
const lazyRecord = <From>(
  form: string,
  parameters: ReadonlyArray<NamedParameter>,
  reads: ReadonlyArray<(from: From, data: string) => FieldValue>,
): new (from: From, data: string) => Fields => {
  class Arguments {
    readonly [name: string]: FieldValue
    readonly #from: From
    readonly #data: string

    constructor(from: From, data: string) {
      this.#from = from
      this.#data = data
    }

    static {
      const { prototype } = Arguments
      Reflect.deleteProperty(prototype, "constructor")
      Object.setPrototypeOf(prototype, null)
      Object.defineProperty(prototype, FORM, { value: form })
      for (const [i, { name }] of parameters.entries()) {
        const read = reads[i]!
        // A match reads each value several times in a row: for its predicate, its id and its JSON.
        let last: Arguments | null = null
        let value: FieldValue = null
        Object.defineProperty(prototype, name, {
          enumerable: true,
          configurable: true,
          get(this: Arguments): FieldValue {
            if (this !== last) value = read(this.#from, this.#data)
            // oxlint-disable-next-line typescript/no-this-alias
            last = this
            return value
          },
        })
      }
    }
  }
  return Arguments
}

/**
 * Compiles the decoder of arguments that are not all words. viem decodes them eagerly, which limits the cost of
 * malicious offsets.
 */
const compileDynamic = ({ signature, parameters, firstTopic }: Encoded): DecodeArguments => {
  const inData = parameters.filter(({ indexed }) => !indexed)
  const decode = parametersDecoder(inData.map(abiParameter))
  const converters = inData.map(({ type, components }) => converter(type, components))
  let nextTopic = firstTopic
  let next = 0
  const bools: Array<readonly [name: string, topic: number]> = []
  const reads = parameters.map(({ name, type, indexed }): ((values: Values) => FieldValue) => {
    if (!indexed) {
      const at = next++
      return ({ values }) => values[at]!
    }
    const topic = nextTopic++
    if (type === "bool") bools.push([name, topic])
    const read = topicReader(type, topic)
    return ({ topics }) => read(topics, "")
  })
  const Arguments = lazyRecord(formName(signature, parameters), parameters, reads)
  return (topics, data) => {
    for (const [name, topic] of bools) checkBool(topics[topic]!.slice(2), name)
    const values = decode(data as Hex)
    return new Arguments({ topics, values: values.map((value, i) => converters[i]!(value)) }, "")
  }
}

interface Values {
  readonly topics: ReadonlyArray<string>
  readonly values: ReadonlyArray<FieldValue>
}

/**
 * A parameter as viem takes it. It has no names, so that viem yields tuples as arrays: a component may have any name.
 */
export const abiParameter = ({ type, components }: NamedParameter): AbiParameter =>
  components.length === 0 ? { type } : { type, components: components.map(abiParameter) }

/**
 * Compiles a decoder that gives what viem's `decodeAbiParameters` does, but keeps each string as it was encoded. viem
 * drops a leading U+FEFF, and some of its versions leading NULs, so a stranger's string could pass for `admin`.
 */
export const parametersDecoder = (abi: ReadonlyArray<AbiParameter>): ((data: Hex) => ReadonlyArray<unknown>) => {
  const withBytes = abi.map(withBytesForStrings)
  return (data) => decodeAbiParameters(withBytes, data).map((value, i) => withStrings(value, abi[i]!))
}

/** Whether a parameter is a tuple, or an array of tuples. */
const isTuple = (
  parameter: AbiParameter,
): parameter is AbiParameter & { readonly components: ReadonlyArray<AbiParameter> } =>
  parameter.type.startsWith("tuple") && "components" in parameter

const withBytesForStrings = (parameter: AbiParameter): AbiParameter =>
  isTuple(parameter)
    ? { ...parameter, components: parameter.components.map(withBytesForStrings) }
    : { ...parameter, type: parameter.type.replace(/^string/, "bytes") }

/** Turns the bytes that were decoded in place of a parameter's strings into text. */
const withStrings = (value: unknown, parameter: AbiParameter): unknown => {
  if (!parameter.type.startsWith("string") && !isTuple(parameter)) return value
  const items = itemType(parameter.type)
  if (items !== undefined)
    return (value as ReadonlyArray<unknown>).map((item) => withStrings(item, { ...parameter, type: items }))
  if (!isTuple(parameter)) return Buffer.from((value as Hex).slice(2), "hex").toString()
  const { components } = parameter
  // viem gives a tuple as an object if all its components have names.
  if (Array.isArray(value)) return components.map((component, i) => withStrings(value[i], component))
  const members = value as Readonly<Record<string, unknown>>
  return Object.fromEntries(components.map((one) => [one.name, withStrings(members[one.name!], one)]))
}

/** Turns what viem decodes into field values. */
const converter = (type: string, components: ReadonlyArray<NamedParameter>): ((value: unknown) => FieldValue) => {
  const items = itemType(type)
  if (items !== undefined) {
    const item = converter(items, components)
    return (value) => (value as ReadonlyArray<unknown>).map(item)
  }
  if (type === "tuple") {
    const members = components.map((component) => converter(component.type, component.components))
    return (value) =>
      Object.fromEntries(components.map(({ name }, i) => [name, members[i]!((value as ReadonlyArray<unknown>)[i])]))
  }
  if (type.startsWith("uint") || type.startsWith("int")) return (value) => BigInt(value as number | bigint)
  if (type === "address") return (value) => (value as string).toLowerCase()
  return (value) => value as string | boolean
}
