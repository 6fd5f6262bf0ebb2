/* Gathers what the preset `setting-changed` needs to know of a contract besides its ABI. */
import { Clock, Effect, Predicate } from "effect"
import { firstFew, type SourceError } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { hasTrait } from "../../standards/index.ts"
import type { Contract } from "../contract.ts"
import { MAX_MEMBERS, membersOf } from "../powers.ts"
import { isSet, type Reader, view } from "../../reading/questions.ts"
import { changingFunctionsOf, makeTrials, SUCCESS } from "../trials.ts"
import { readSettingsPast, type SettingsPast } from "./past.ts"
import { haveSameSubject, isImpersonal, likenessOf, mentions, namesPower } from "./rule.ts"

/** What a watch remembers of a contract's settings. */
export interface Remembered extends SettingsPast {
  /** The holders of its roles and of those of its direct controllers, in lower case. */
  readonly members: ReadonlyArray<string>
  /** The names of the doubtful events whose function refuses a stranger, so that whoever causes them is empowered. */
  readonly restricted: ReadonlyArray<string>
}

export const NOTHING_REMEMBERED: Remembered = { traffic: {}, administrators: [], members: [], restricted: [] }

export interface Settings extends Remembered {
  /** Whether `members` may lack some. */
  readonly hidesMembers: boolean
  /** False if the inspection never looked for `members`. No contract then counts as empowered either. */
  readonly knowsEmpowered: boolean
  /** The names of the address getters that answer, and whose values are not fixed by the code. */
  readonly getters: ReadonlyArray<string>
  /** The names of the address getters that were too many to read. */
  readonly unreadGetters: ReadonlyArray<string>
  /** The addresses that getters such as `curator()` return, in lower case. */
  readonly officers: ReadonlyArray<string>
  /** The contracts that such getters return, even fixed ones, and that are no controllers. */
  readonly unwatchedOfficers: ReadonlyArray<string>
}

/** The most address getters of one contract that are read. */
const MAX_GETTERS = 100

/** A function that takes no argument and returns one value, which is no list or tuple. */
export interface Getter {
  readonly name: string
  /** The ABI type of its value. */
  readonly type: string
}

const PLAIN_TYPE = /^(?:address|bool|string|bytes\d*|u?int\d*)$/

/** The getters in a contract's ABI. */
export const gettersOf = ({ facts }: Contract): ReadonlyArray<Getter> =>
  facts.abi.flatMap(({ item: { type: kind, name, inputs }, json: { stateMutability, constant, outputs } }) => {
    // Early compilers wrote `constant`.
    const readsState = stateMutability === "view" || (stateMutability === undefined && constant === true)
    if (kind !== "function" || !readsState || inputs.length > 0 || !/^_*[A-Za-z]\w{0,99}$/.test(name)) return []
    const type = Array.isArray(outputs) && outputs.length === 1 && Predicate.isObject(outputs[0]) && outputs[0]["type"]
    return typeof type === "string" && PLAIN_TYPE.test(type) ? [{ name, type }] : []
  })

/** The addresses that have power over a contract, directly or not, and the owners of those that are multisigs. */
export const powerfulOf = (own: Contract, controllers: ReadonlyArray<Contract>): ReadonlySet<string> =>
  new Set(
    [
      ...own.facts.powers.map(({ holder }) => holder),
      ...controllers.map(({ address }) => address),
      ...[own, ...controllers].flatMap(({ facts }) => facts.signers),
    ].map((address) => address.toLowerCase()),
  )

/** Whether an address can have settings that no other preset reports. Those of a Safe are all watched by `safe-changed`. */
export const mayHaveSettings = ({ facts: { abi, kinds } }: Contract): boolean =>
  abi.length > 0 && !hasTrait({ kinds }, "noOtherSettings")

/**
 * Whether a getter can change only with the contract's code: it repeats a slot of its proxy, or its value is in the code
 * and it has no setter.
 */
const isFixed = ({ facts: { abi, codes, proxies, powers } }: Contract, name: string, value: string): boolean => {
  if (name === "implementation" && proxies.some(({ implementations }) => implementations.includes(value))) return true
  if (name === "admin" && powers.some(({ role, holder }) => role === "proxy admin" && holder === value)) return true
  const hasSetter = abi.some(
    ({ item }) => item.type === "function" && /^_?(?:set|update|change)/i.test(item.name) && mentions(name, item),
  )
  // Small numbers are in any code.
  return (
    !hasSetter && BigInt(value) >= 2n ** 64n && codes.some((code) => code.includes(Buffer.from(value.slice(2), "hex")))
  )
}

/** The most functions of one contract that are tried to find its restricted events. */
const MAX_TRIED = 12

/** Finds the restricted events. One whose function could not be tried stays what it was. */
const findRestricted = Effect.fnUntraced(function* (nodes: Nodes, own: Contract, before: ReadonlyArray<string>) {
  const { outcomeOf } = makeTrials(nodes, MAX_TRIED)
  // A function without arguments, such as `rebase()`, may refuse everybody until it is due.
  const functions = changingFunctionsOf(own).filter(({ item }) => item.inputs.length > 0)
  const restricted = new Set(before)
  yield* Effect.gen(function* () {
    for (const { item } of own.facts.abi) {
      if (item.type !== "event" || likenessOf(item) !== "doubtful" || !isImpersonal(item)) continue
      const setter = functions.find((changing) => haveSameSubject(changing.item.name, item.name))
      if (setter === undefined || (yield* outcomeOf(setter.call)) === SUCCESS) restricted.delete(item.name)
      else restricted.add(item.name)
    }
  }).pipe(Effect.timeout("5 seconds"), Effect.ignore)
  return [...restricted]
})

/** The most officers of one contract whose code is read. */
const MAX_OFFICERS = 8

/** Finds the contracts that getters seem to empower, and that are not among the watched ones. */
const findUnwatchedOfficers = (
  reader: Reader,
  values: Readonly<Record<string, unknown>>,
  watched: ReadonlyArray<Contract>,
) => {
  const named = Object.entries(values).flatMap(([name, value]) => (namesPower(name) && isSet(value) ? [value] : []))
  const others = new Set(named).difference(new Set(watched.map(({ address }) => address.toLowerCase())))
  return Effect.filter([...others].slice(0, MAX_OFFICERS), (address) =>
    Effect.map(reader.code(address), ({ length }) => length > 0),
  )
}

/** Reads a contract's address getters, who may change its settings, and its recent past. */
export const findSettings = Effect.fnUntraced(function* (
  nodes: Nodes,
  reader: Reader,
  own: Contract,
  controllers: ReadonlyArray<Contract>,
  head: number,
  before: Remembered = NOTHING_REMEMBERED,
): Effect.fn.Return<Settings, SourceError> {
  const names = gettersOf(own)
    .filter(({ type }) => type === "address")
    .map(({ name }) => name)
  const unreadGetters = names.splice(MAX_GETTERS)
  const questions = names.map((name) => [name, view(own.address.toLowerCase(), `${name}()`, "address")] as const)
  const values = names.length === 0 ? {} : yield* reader.ask(Object.fromEntries(questions))
  const changeable = Object.entries(values).filter(
    ([name, value]) => typeof value === "string" && !isFixed(own, name, value),
  )
  const officers = changeable.flatMap(([name, value]) => (namesPower(name) && isSet(value) ? [value] : []))
  const holders = new Set(own.facts.powers.map(({ holder }) => holder))
  const granting = controllers.filter(
    ({ address, facts }) => holders.has(address.toLowerCase()) && !hasTrait(facts, "relaysControl"),
  )
  const lists = [own, ...granting].map(({ facts }) => membersOf(facts))
  const isComplete = lists.every((list) => list.isComplete)
  const all = new Set([...lists.flatMap((list) => list.members), ...(isComplete ? [] : before.members)])
  const members = [...all].slice(0, MAX_MEMBERS)
  const restricted = yield* findRestricted(nodes, own, before.restricted)
  const powerful = powerfulOf(own, controllers).union(new Set([...officers, ...members]))
  const past = yield* readSettingsPast(nodes, own, powerful, { head, now: yield* Clock.currentTimeMillis, before })
  const hidesMembers = !isComplete || all.size > MAX_MEMBERS
  const unwatchedOfficers = yield* findUnwatchedOfficers(reader, values, [own, ...controllers])
  const getters = changeable.map(([name]) => name)
  return {
    ...past,
    getters,
    unreadGetters,
    officers,
    unwatchedOfficers,
    members,
    hidesMembers,
    knowsEmpowered: true,
    restricted,
  }
})

const HIDDEN_MEMBERS =
  'Not all holders of its roles are known. If one of the others changes a setting whose event does not look like one, that can go unseen; list such events under "also" of setting-changed.'

/**
 * The blind spots that name the events left out as traffic, unread getters, unknown holders of roles, and unwatched officers.
 *
 * @param possible the possible access controllers, which have a blind spot of their own
 */
export const settingsBlindSpots = (
  settings: Settings | undefined,
  possible: ReadonlyArray<string> = [],
): ReadonlyArray<string> => {
  const names = Object.keys(settings?.traffic ?? {})
  const traffic = `Events that were its ordinary traffic lately are not reported as settings, unless you list them under "also" of setting-changed: ${firstFew(names, 8)}.`
  const officers = (settings?.unwatchedOfficers ?? []).filter((address) => !possible.includes(address))
  const unwatched = `Its getters name contracts that may have power over it, but whose takeover is not seen. Add any that has: ${firstFew(officers, MAX_OFFICERS, evmAddress.format)}.`
  const getters = settings?.unreadGetters ?? []
  const unread = `Only its first ${MAX_GETTERS} address getters are read, unless you list others under "also" of setting-changed: ${firstFew(getters, 8)}.`
  return [
    ...(names.length > 0 ? [traffic] : []),
    ...(getters.length > 0 ? [unread] : []),
    ...(settings?.hidesMembers ? [HIDDEN_MEMBERS] : []),
    ...(officers.length > 0 ? [unwatched] : []),
  ]
}
