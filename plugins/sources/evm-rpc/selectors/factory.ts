import { Schema } from "effect"
import { keccak256, stringToHex } from "viem/utils"
import type { FieldType, ListUse, Problem, SelectorDescription } from "../../../../core/plugin/index.ts"
import { firstProblems, under } from "../../../../core/plugin/index.ts"
import { recordOf } from "../wire/abi.ts"
import { ArgumentFilter } from "./argument-filter.ts"
import { readItems, Signature } from "./items.ts"
import { Addresses, addressList, readAddresses } from "./addresses-and-lists.ts"
import { readEvent, type WatchedEvent } from "./log-event.ts"

const expectedStart = { message: "expected the number of a block" }

/**
 * A contract that creates others and announces their addresses in an event. `start` is the first block to scan for
 * them. Only a stored monitor may lack it, and then scans from the network's first block.
 *
 * `address` and the values of `args` can be lists. A contract is then watched for as long as its factory, or its value for
 * that argument, is listed. So adding a token also watches the pools that were created for it since `start`. An event
 * matches once, even if several factories announced its contract. Each factory adds work to every batch of blocks, so list
 * at most a few hundred.
 */
export const Factory = Schema.Struct({
  address: Addresses.annotateKey({ description: "The factory's address, several or a list." }),
  event: Signature.annotateKey({ description: "The event that announces a contract." }),
  param: Schema.String.annotateKey({
    description: "The argument that holds the new address. In each, it may also hold a value of any other type.",
  }),
  args: Schema.optionalKey(ArgumentFilter).annotateKey({
    description: "Required values of the announcement's indexed arguments.",
  }),
  start: Schema.optionalKey(
    Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }, expectedStart)),
  ).annotateKey({
    description:
      "Required. The first block to search for announcements, usually the one in which the factory was deployed.",
  }),
})
export type Factory = typeof Factory.Type

/** Addresses, or the children of a factory. */
export const Contracts = Schema.Union([
  ...Addresses.members,
  Schema.Struct({ factory: Factory.annotateKey({ description: "Selects the contracts that a factory announces." }) }),
])
export type Contracts = typeof Contracts.Type

/** A parsed factory. */
export interface WatchedFactory {
  /** A key that is the same for all selectors that name the same contracts. */
  readonly key: string
  /** The addresses of the factory; empty if `list` names them. */
  readonly addresses: ReadonlyArray<string>
  readonly list: string | null
  /** All its lists, each for a part of the field `factory` of events. */
  readonly lists: ReadonlyArray<ListUse>
  readonly event: WatchedEvent
  /** The argument that holds the child's address, or in `each` its key. */
  readonly param: string
  readonly paramType: FieldType
  readonly start: number | null
  /** Where the selector names it. */
  readonly path: string
}

/** What a selector needs from a factory. */
export type Announced = "contracts" | "keys"

/** The start of each factory's key. It tells the records of factories from a network's other records. */
export const FACTORY_KEY_PREFIX = "factory "

const keyOf = ({ addresses, lists, event, param, start }: Omit<WatchedFactory, "key">): string => {
  const parts = [
    addresses.toSorted(),
    event.signature,
    event.parameters.map(({ indexed }) => indexed),
    event.filter.map((values) => values?.toSorted() ?? null),
    event.parameters.findIndex(({ name }) => name === param),
    start,
    // The records of its children hold the values that lists test.
    ...(lists.length === 0 ? [] : [event.lists.map(({ position }) => position)]),
  ]
  return FACTORY_KEY_PREFIX + keccak256(stringToHex(JSON.stringify(parts)))
}

const paramProblem = ({ name, parameters }: WatchedEvent, param: string, needs: Announced): string | null => {
  const fitting = parameters.filter((one) => needs === "keys" || one.type === "address").map((one) => one.name)
  if (fitting.includes(param)) return null
  const type = parameters.find((one) => one.name === param)?.type
  const those = `its arguments ${needs === "keys" ? "" : "of type address "}are ${fitting.join(", ") || "none"}`
  return type === undefined
    ? `${name} has no argument '${param}'; ${those}`
    : `'${param}' is of type ${type}, not address; ${those}`
}

/** Parses a factory, or adds all its errors to `problems`. */
export const readFactory = (
  path: string,
  factory: Factory,
  needs: Announced,
  problems: Array<Problem>,
): WatchedFactory | null => {
  const { param, args = {}, start = null } = factory
  const wrong: Array<Problem> = []
  const addresses = readAddresses("address", factory.address, wrong) ?? []
  const [item] = readItems("event", factory, wrong)
  const event = item === undefined ? null : { ...readEvent(item, args, wrong), isAnnouncement: true as const }
  if (event !== null) {
    if (event.topic0 === null)
      wrong.push({
        path: "event",
        message: `${event.name} is anonymous: nothing in a log says that it is of this event`,
      })
    const message = paramProblem(event, param, needs)
    if (message !== null) wrong.push({ path: "param", message })
  }
  problems.push(...under(path, firstProblems(wrong)))
  if (event === null || wrong.length > 0) return null
  const ofAddress = addressList("address", factory.address).map((use) => ({ ...use, isSearched: true }))
  const lists = [...ofAddress, ...event.lists].map((use) => ({
    ...use,
    path: `${path}.${use.path}`,
    field: ["factory", ...use.field!],
  }))
  const paramType = recordOf(event.parameters).fields[param]!
  const read = { addresses, list: ofAddress[0]?.list ?? null, lists, event, param, paramType, start, path }
  return { key: keyOf(read), ...read }
}

/** The factory at one address of its list. */
export const factoryAt = (factory: WatchedFactory, address: string): WatchedFactory => {
  const part = { ...factory, addresses: [address] }
  return { ...part, key: keyOf(part) }
}

/** The arguments of the announcement that a list tests, in the order of their topics. */
export const listedArguments = ({ event }: WatchedFactory) =>
  event.lists.map((use) => {
    const name = use.field![1]!
    return { name, type: recordOf(event.parameters).fields[name]!, use }
  })

const MISSING_START =
  "is missing, so contracts from before the network's first block are not watched; give the block in which the factory was deployed, or a recent block to watch only new contracts"

/** Adds the lists of a factory to a description, the field that they test, and the mistake of a missing `start`. */
export const describeFactory = (
  factory: WatchedFactory | null,
  described: SelectorDescription,
): SelectorDescription => {
  if (factory === null) return described
  const tolerated = [{ path: `${factory.path}.start`, message: MISSING_START }]
  const rest = factory.start === null ? { ...described, tolerated } : described
  if (factory.lists.length === 0) return rest
  const args = Object.fromEntries(listedArguments(factory).map(({ name, type }) => [name, type]))
  const fields = { address: { kind: "address" }, args: { kind: "record", fields: args } } as const
  return {
    ...rest,
    fields: { ...rest.fields, fields: { ...rest.fields.fields, factory: { kind: "record", fields } } },
    lists: [...(rest.lists ?? []), ...factory.lists],
  }
}

/** The parsed `address` of a selector. */
export interface WatchedContracts {
  /** Canonical addresses; null for any address, and empty with a factory. */
  readonly addresses: ReadonlyArray<string> | null
  readonly factory: WatchedFactory | null
}

export const isFactory = (
  address: Contracts | undefined,
): address is Extract<Contracts, { readonly factory: Factory }> => typeof address === "object" && "factory" in address

/** Parses a selector's `address`, or adds all its errors to `problems`. */
export const readContracts = (address: Contracts | undefined, problems: Array<Problem>): WatchedContracts =>
  isFactory(address)
    ? { addresses: [], factory: readFactory("address.factory", address.factory, "contracts", problems) }
    : { addresses: readAddresses("address", address, problems), factory: null }
