/* Decodes calls and errors. Both are four bytes of a signature's hash, and then the arguments. */
import { Effect, Predicate, Result } from "effect"
import { parseAbiItem } from "viem/utils"
import type { Fields, FieldValue, Json } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { type Value, valuesOf } from "../../../../shared/worded-values.ts"
import type { Config } from "../../config.ts"
import { type AbiEntry, readAbi, readErrors } from "../../inspection/abi.ts"
import { followProxies } from "../../inspection/proxies.ts"
import { makeReader } from "../../reading/questions.ts"
import { makeLookUp } from "../../inspection/services.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { entriesOf } from "../../selectors/json-abi.ts"
import type { Selector } from "../../selectors/selector.ts"
import { effectOf } from "../../standards/effects.ts"
import { itemType, type NamedParameter, nameParameters, recordOf } from "../../wire/abi.ts"
import { selectorOf } from "../../wire/calls/arguments.ts"
import { forwarderOf } from "../../wire/calls/batches.ts"
import { compileArguments, type Encoded } from "../../wire/decode.ts"
import { SELECTOR_LENGTH } from "../../wire/transactions.ts"
import { type Context, selectedBy } from "../../wording/context.ts"
import { declaredFunction, roleNamer } from "../../wording/vocabulary.ts"
import { STANDARDS } from "./standards.ts"

type Item = Omit<Encoded, "firstTopic">

export interface Decoded {
  readonly signature: string
  readonly values: ReadonlyArray<Value>
}

const LOOKUP_S = 10

const attempt = <A>(run: () => A): A | undefined => Result.getOrUndefined(Result.try(run))

const itemsOf = (entries: ReadonlyArray<AbiEntry>): ReadonlyArray<Item> =>
  entries.flatMap(({ item, signature }) =>
    item.type === "event" ? [] : [{ signature, parameters: nameParameters(item.inputs) }],
  )

const itemsIn = (abi: unknown): ReadonlyArray<Item> => {
  const entries = entriesOf(abi)
  if (typeof entries === "string") return []
  const json = entries
    .map((one) => (typeof one === "string" ? attempt(() => parseAbiItem(one)) : one))
    .filter(Predicate.isObject)
  return itemsOf([...(readAbi(json) ?? []), ...readErrors(json)])
}

const STANDARD_ITEMS = itemsIn(STANDARDS)

const itemsOfSelector = (selector: Selector): ReadonlyArray<Item> => [
  ...(selector.kind === "call" ? selectedBy(selector).items : []),
  ...("abi" in selector ? itemsIn(selector.abi) : []),
]

/** Turns a decoded argument into JSON. Text is quoted, so that it cannot pass for a named address. */
const jsonOf = (value: FieldValue, type: string, components: ReadonlyArray<NamedParameter>): Json => {
  const items = itemType(type)
  if (items !== undefined) return (value as ReadonlyArray<FieldValue>).map((item) => jsonOf(item, items, components))
  if (type === "tuple")
    return Object.fromEntries(
      components.map((one) => [one.name, jsonOf((value as Fields)[one.name]!, one.type, one.components)]),
    )
  if (type === "address") return evmAddress.format(value as string)
  return type === "string" ? JSON.stringify(value) : typeof value === "bigint" ? `${value}` : (value as Json)
}

const decodeWith = (
  items: ReadonlyArray<Item>,
  contract: string | null,
  data: string,
  context: Context,
): Decoded | undefined => {
  for (const { signature, parameters } of items) {
    if (!data.startsWith(selectorOf(signature))) continue
    const decode = compileArguments({ signature, parameters, firstTopic: 0 })
    const json = attempt(() => jsonOf(decode([], `0x${data.slice(SELECTOR_LENGTH)}`), "tuple", parameters))
    if (json !== undefined)
      return {
        signature,
        values: valuesOf("", json, recordOf(parameters), context).map(roleNamer(contract ?? "", context)),
      }
  }
  return undefined
}

/**
 * Makes the decoder of a transaction's calls, logs and errors. It tries the monitors of the contract, its watch's ABI,
 * the standards and the other monitors. Only then does it ask a service for the ABI.
 */
export const makeDecoder = Effect.fnUntraced(function* (
  nodes: Nodes,
  config: Config,
  selectors: ReadonlyArray<Selector>,
  context: Context,
) {
  const lookUp = yield* makeLookUp(config)
  const notes = new Set<string>()

  const lookedUp = (contract: string) =>
    followProxies(makeReader(nodes), contract).pipe(
      Effect.flatMap(({ codes }) => lookUp.abiOf([...codes.keys()])),
      Effect.timeoutOrElse({
        duration: LOOKUP_S * 1000,
        orElse: () => Effect.fail({ reason: `no ABI was found within ${LOOKUP_S} s` }),
      }),
      Effect.catch(({ reason }) => Effect.succeed({ abi: null, errors: [], notes: [reason] })),
    )

  function* knownItems(contract: string | null, data: string) {
    const isOwn = (selector: Selector) =>
      "address" in selector &&
      [selector.address].flat().some((one) => typeof one === "string" && one.toLowerCase() === contract)
    for (const selector of selectors) if (isOwn(selector)) yield itemsOfSelector(selector)
    const declared = contract === null ? undefined : declaredFunction(contract, data, context)
    if (declared !== undefined) yield itemsIn([declared])
    yield STANDARD_ITEMS
    for (const selector of selectors) if (!isOwn(selector)) yield itemsOfSelector(selector)
    const [worded] = effectOf(data) ?? forwarderOf(data) ?? []
    if (worded !== undefined) yield itemsIn([`function ${worded}`])
  }

  const decode = Effect.fnUntraced(function* (what: "function" | "error", contract: string | null, data: string) {
    for (const items of knownItems(contract, data)) {
      const decoded = decodeWith(items, contract, data, context)
      if (decoded !== undefined) return decoded
      if (items.length > 0) yield* Effect.yieldNow
    }
    if (contract === null) return undefined
    const found = yield* lookedUp(contract)
    const decoded = decodeWith(itemsOf([...(found.abi ?? []), ...found.errors]), contract, data, context)
    if (decoded === undefined)
      notes.add(
        `${[`No monitor or standard has a signature that fits the ${what} ${data.slice(0, SELECTOR_LENGTH)}`, ...found.notes].join("; ")}.`,
      )
    return decoded
  })

  return { decode, notes }
})

export type Decoder = Effect.Success<ReturnType<typeof makeDecoder>>
