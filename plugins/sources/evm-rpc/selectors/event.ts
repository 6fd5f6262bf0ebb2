import { Schema } from "effect"
import { MAX_PROBLEMS, oncePerObject, type Problem, type SelectorDescription } from "../../../../core/plugin/index.ts"
import { formName, recordOfAny } from "../wire/abi.ts"
import { ArgumentFilter } from "./argument-filter.ts"
import { Contracts, isFactory, readContracts, type WatchedContracts } from "./factory.ts"
import { blockFields, transactionFields } from "./fields.ts"
import { Abi, type Item, readItems, Signatures } from "./items.ts"
import { addressList, type WithLists } from "./addresses-and-lists.ts"
import { ANY_EVENT, ANY_LOGS, readEvent, type WatchedEvent } from "./log-event.ts"

/**
 * Selects the events in `event` or `abi`. `address` limits them to given contracts or to a factory's children, and
 * `args` to given values of indexed arguments.
 */
export const EventSelector = Schema.Struct({
  kind: Schema.Literal("event").annotateKey({ description: "Selects logs." }),
  address: Schema.optionalKey(Contracts).annotateKey({
    description: "The contract: one address, several, a list or a factory. All by default.",
  }),
  event: Schema.optionalKey(Signatures).annotateKey({
    description:
      "The signature of an event, or several; * for every log. Write anonymous after the signature of an anonymous event, which matches any log of the same shape.",
  }),
  abi: Schema.optionalKey(Abi).annotateKey({
    description:
      "Instead of event: an ABI, all of whose events are selected. It may also be an artifact, solc metadata, an Etherscan response or a Solidity interface.",
  }),
  args: Schema.optionalKey(ArgumentFilter).annotateKey({
    description:
      "Required values of indexed arguments. For a string or bytes, give the value itself. For an array or tuple, give its hash.",
  }),
})
export type EventSelector = typeof EventSelector.Type

/** A parsed selector. */
export interface WatchedEvents extends WatchedContracts, WithLists {
  readonly kind: "event"
  readonly events: ReadonlyArray<WatchedEvent>
}

/** Drops duplicate events, and refuses different events whose logs cannot be distinguished. */
const distinct = (
  items: ReadonlyArray<Item<"event">>,
  events: ReadonlyArray<WatchedEvent>,
  problems: Array<Problem>,
): ReadonlyArray<WatchedEvent> => {
  const byTopics = new Map<string, WatchedEvent>()
  for (const [i, event] of events.entries()) {
    const key = `${event.topic0 ?? "anonymous"} ${event.topics}`
    const other = byTopics.get(key)
    if (other === undefined) byTopics.set(key, event)
    else if (formName(other.signature, other.parameters) !== formName(event.signature, event.parameters))
      problems.push({
        path: items[i]!.path,
        message:
          event.topic0 === null
            ? `its logs look like those of ${other.signature}: both are anonymous, with as many indexed arguments; watch them in two monitors`
            : `${event.signature} is listed before with other names or other indexed arguments; leave one out`,
      })
  }
  return [...byTopics.values()]
}

const readAll = (
  items: ReadonlyArray<Item<"event">>,
  args: ArgumentFilter | undefined,
  problems: Array<Problem>,
): ReadonlyArray<WatchedEvent> => {
  const read: Array<WatchedEvent> = []
  const before = problems.length
  for (const item of items) {
    // Every event would repeat the problems of `args`.
    if (problems.length - before > MAX_PROBLEMS && args !== undefined) break
    read.push(readEvent(item, args ?? {}, problems))
  }
  return distinct(items, read, problems)
}

const unfilteredOf = oncePerObject((items: ReadonlyArray<Item<"event">>) => {
  const problems: Array<Problem> = []
  return { events: readAll(items, undefined, problems), problems }
})

export const eventsOf = (
  selector: Omit<EventSelector, "kind" | "address">,
  problems: Array<Problem>,
): ReadonlyArray<WatchedEvent> => {
  if (selector.event === ANY_EVENT && selector.abi === undefined) {
    if (selector.args !== undefined)
      problems.push({ path: "args", message: `the event "${ANY_EVENT}" has no arguments; leave them out` })
    return ANY_LOGS
  }
  const items = readItems("event", selector, problems)
  if (selector.args !== undefined) return readAll(items, selector.args, problems)
  const unfiltered = unfilteredOf(items)
  for (const problem of unfiltered.problems) problems.push(problem)
  return unfiltered.events
}

/** Parses a selector, or returns all its problems. */
export const readEvents = (selector: EventSelector): WatchedEvents | { readonly problems: ReadonlyArray<Problem> } => {
  const problems: Array<Problem> = []
  const contracts = readContracts(selector.address, problems)
  const events = eventsOf(selector, problems)
  const anonymous = events.find(({ topic0 }) => topic0 === null)
  const what = events === ANY_LOGS ? `"${ANY_EVENT}" selects any event` : `${anonymous?.name} is anonymous`
  if (anonymous !== undefined && selector.address === undefined)
    problems.push({
      path: "address",
      message: `is missing: ${what}, and only the address of its contract distinguishes its logs from others`,
    })
  if (anonymous !== undefined && isFactory(selector.address))
    problems.push({
      path: "address",
      message: `${what}: once a factory has made many contracts, nothing distinguishes its logs from all others; list addresses`,
    })
  const lists = [...addressList("address", selector.address), ...events.flatMap((event) => event.lists)]
  return problems.length > 0 ? { problems } : { kind: "event", ...contracts, events, lists }
}

/** The fields of a log that matches the selector, and those that identify it. */
export const describeEvents = ({ events, addresses, factory, lists = [] }: WatchedEvents): SelectorDescription => ({
  fields: {
    kind: "record",
    fields: {
      kind: { kind: "string" },
      name: { kind: "string" },
      signature: { kind: "string" },
      address: { kind: "address" },
      args: recordOfAny(events),
      log: { kind: "record", fields: { index: { kind: "number" } } },
      transaction: { ...transactionFields, optional: true },
      block: blockFields,
    },
  },
  identity: ["block.number", "block.hash", "log.index", "address", "signature", "args"],
  isDecodedBySelector: true,
  // Any contract can log this topic with other data, and strangers create a factory's children.
  hasLookalikes: factory !== null || (addresses === null && !lists.some(({ field }) => field?.[0] === "address")),
})
