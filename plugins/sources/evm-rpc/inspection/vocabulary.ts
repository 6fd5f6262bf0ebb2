/* Collects the names of the functions and roles of contracts. A watch stores them, and messages use them. */
import { Effect, Record } from "effect"
import type { AbiParameter } from "viem"
import type { SourceError } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { EFFECT_SIGNATURES, effectOf } from "../standards/effects.ts"
import { selectorOf } from "../wire/calls/arguments.ts"
import { forwarderOf } from "../wire/calls/batches.ts"
import { CANCELLERS, type Vocabulary } from "../wording/vocabulary.ts"
import { type AbiEntry, isView, roleGettersIn } from "./abi.ts"
import type { Contract } from "./contract.ts"
import { cancellersOf } from "./powers.ts"
import { type Reader, view } from "../reading/questions.ts"

/** The most characters of functions that one address stores, together with its controllers. Aave's Pool needs 3,000. */
const MAX_FUNCTIONS_LENGTH = 48_000
/** The most characters of one function. */
const MAX_FUNCTION_LENGTH = 2000
/** The most getters of roles that are read for one address, together with its controllers. */
const MAX_ROLES = 128
/** The most names that are shown for a hash which several getters return. */
const MAX_SYNONYMS = 3

/** Matches a type whose values take no space. A few bytes could claim a list of billions of them. */
const EMPTY_TYPE = /[(,]\(\)|\[0+\]/

const isShort = (text: string): boolean => text.length <= MAX_FUNCTION_LENGTH

const parametersText = (parameters: ReadonlyArray<AbiParameter>): string => {
  const texts = parameters.map((one) => {
    const type = "components" in one ? parametersText(one.components) + one.type.slice("tuple".length) : one.type
    return one.name ? `${type} ${one.name}` : type
  })
  return `(${texts.join(",")})`
}

/**
 * Lists the functions that change a contract and that we have no words of our own for, by their selectors. A selector
 * that two functions share, as those of a proxy and its implementation can, names neither.
 */
const functionsIn = (abi: ReadonlyArray<AbiEntry>): ReadonlyArray<readonly [selector: string, text: string]> => {
  const functions = abi.filter(({ item }) => item.type === "function")
  return [...Map.groupBy(functions, ({ signature }) => selectorOf(signature))].flatMap(([selector, [entry, other]]) => {
    if (other !== undefined || isView(entry!) || EMPTY_TYPE.test(entry!.signature)) return []
    const text = entry!.item.name + parametersText(entry!.item.inputs)
    const isWellKnown = EFFECT_SIGNATURES.includes(effectOf(selector)?.[0] ?? "") || forwarderOf(selector) !== undefined
    return isWellKnown ? [] : [[selector, text]]
  })
}

const UNNAMED =
  "It and its controllers have more functions or roles than a watch can name, so messages show some only by their hashes."

/** The blind spot of contracts whose names do not all fit into their vocabularies. */
export const vocabularyBlindSpots = (contracts: ReadonlyArray<Contract>): ReadonlyArray<string> => {
  const texts = contracts.flatMap(({ facts }) => functionsIn(facts.abi).map(([, text]) => text))
  const roles = contracts.flatMap(({ facts }) => roleGettersIn(facts.abi))
  const isTooLong = texts.join("").length > MAX_FUNCTIONS_LENGTH || !texts.every(isShort)
  return isTooLong || roles.length > MAX_ROLES ? [UNNAMED] : []
}

/**
 * Makes the vocabulary of each contract that has an ABI, by its canonical address. It asks the getters of roles for
 * their hashes, because a hash need not be that of the getter's name.
 *
 * @param contracts the most important first, because the limits hold for all of them together
 */
export const vocabulariesOf = Effect.fnUntraced(function* (
  reader: Reader,
  contracts: ReadonlyArray<Contract>,
): Effect.fn.Return<Readonly<Record<string, Vocabulary>>, SourceError> {
  const abis = new Map(contracts.map(({ address, facts }) => [address.toLowerCase(), facts.abi]))
  const getters = [...abis]
    .flatMap(([address, abi]) => roleGettersIn(abi).map((name) => ({ address, name })))
    .slice(0, MAX_ROLES)
  const questions = getters.map(({ address, name }, i) => [i, view(address, `${name}()`, "bytes32")] as const)
  const hashes = getters.length === 0 ? {} : yield* reader.ask(Object.fromEntries(questions))
  const answered = getters.flatMap((getter, i) => {
    const hash = hashes[i]
    // A getter that is not set returns zero, as does an argument that is not used.
    return typeof hash === "string" && BigInt(hash) !== 0n ? [{ ...getter, hash }] : []
  })
  const cancellers = new Map<string, string>()
  for (const contract of contracts) {
    const found = cancellersOf(contract.facts)
    if (found.length > 0) cancellers.set(contract.address.toLowerCase(), found.map(evmAddress.format).join(" "))
  }
  let length = 0
  const vocabularies = Array.from(abis, ([address, abi]) => {
    const functions = functionsIn(abi).filter(
      ([, text]) => isShort(text) && (length += text.length) <= MAX_FUNCTIONS_LENGTH,
    )
    const own = answered.filter((getter) => getter.address === address)
    const roles = Array.from(
      Map.groupBy(own, ({ hash }) => hash),
      ([hash, same]) =>
        [
          hash,
          same
            .slice(0, MAX_SYNONYMS)
            .map(({ name }) => name)
            .join(" or "),
        ] as const,
    )
    const ofQueue = cancellers.has(address) ? [[CANCELLERS, cancellers.get(address)!] as const] : []
    return [address, Object.fromEntries([...functions, ...roles, ...ofQueue])] as const
  })
  return Record.filter(Object.fromEntries(vocabularies), (one) => !Record.isEmptyRecord(one))
})
