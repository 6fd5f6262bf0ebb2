/* Gathers what the preset `setting-changed` needs to know of a contract besides its ABI. */
import { Clock, Effect, Predicate } from "effect"
import { firstFew, type SourceError } from "../../../../../core/plugin/index.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import type { Contract } from "../contract.ts"
import { type Reader, view } from "../reader.ts"
import { NO_PAST, readSettingsPast, type SettingsPast } from "./past.ts"

export interface Settings extends SettingsPast {
  /** The names of the address getters that answer, and whose values are not constants of the code. */
  readonly getters: ReadonlyArray<string>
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
    const isView = stateMutability === "view" || (stateMutability === undefined && constant === true)
    if (kind !== "function" || !isView || inputs.length > 0 || !/^_*[A-Za-z]\w{0,99}$/.test(name)) return []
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
  abi.length > 0 && !kinds.includes("safe") && !kinds.includes("account")

export const findSettings = Effect.fnUntraced(function* (
  nodes: Nodes,
  reader: Reader,
  own: Contract,
  controllers: ReadonlyArray<Contract>,
  head: number,
  before: SettingsPast = NO_PAST,
): Effect.fn.Return<Settings, SourceError> {
  const names = gettersOf(own)
    .filter(({ type }) => type === "address")
    .map(({ name }) => name)
    .slice(0, MAX_GETTERS)
  const questions = names.map((name) => [name, view(own.address.toLowerCase(), `${name}()`, "address")] as const)
  const values = names.length === 0 ? {} : yield* reader.ask(Object.fromEntries(questions))
  const isConstant = (name: string, value: string) =>
    name === name.toUpperCase() &&
    BigInt(value) !== 0n &&
    own.facts.codes.some((code) => code.includes(Buffer.from(value.slice(2), "hex")))
  const getters = Object.entries(values).flatMap(([name, value]) =>
    typeof value === "string" && !isConstant(name, value) ? [name] : [],
  )
  const now = yield* Clock.currentTimeMillis
  return { getters, ...(yield* readSettingsPast(nodes, own, powerfulOf(own, controllers), { head, now, before })) }
})

/** The blind spot that names the events which were left out as traffic, if there are any. */
export const trafficBlindSpots = (settings: Settings | undefined): ReadonlyArray<string> => {
  const names = Object.keys(settings?.traffic ?? {})
  return names.length === 0
    ? []
    : [
        `Events that were its ordinary traffic lately are not reported as settings, unless you list them under "also" of setting-changed: ${firstFew(names, 8)}.`,
      ]
}
