import { Predicate } from "effect"
import { type Fields, FORM, type Problem } from "../../../../../core/plugin/index.ts"
import { fieldAt } from "../../../../shared/test-events.ts"
import { argumentMiss } from "../explain/logs.ts"
import { address, addressMiss, NO_LISTS } from "../explain/words.ts"
import { LogMatcher, makeShapes } from "../../routing/log-matcher.ts"
import { topicText } from "../../selectors/addresses-and-lists.ts"
import { topicOf } from "../../selectors/argument-filter.ts"
import { eventsOf, type WatchedEvents } from "../../selectors/event.ts"
import type { WatchedEvent } from "../../selectors/log-event.ts"
import type { OtherLogs } from "../../selectors/other-logs.ts"
import { isWord } from "../../wire/abi.ts"
import { chooseItem, itemFields } from "./items.ts"

const indexedOf = ({ parameters }: WatchedEvent) => parameters.filter(({ indexed }) => indexed)

const layoutOf = (parameters: WatchedEvent["parameters"]): string =>
  parameters.map(({ indexed }) => Boolean(indexed)).join()

/**
 * The events that can read a log which was made for another monitor, and so names its form. The `Transfer` of a token and
 * that of an NFT have one signature, but index different arguments.
 */
const withLayoutOf = (written: unknown, events: ReadonlyArray<WatchedEvent>): ReadonlyArray<WatchedEvent> => {
  const args = Predicate.hasProperty(written, "args") ? written.args : null
  if (!Predicate.hasProperty(args, FORM)) return events
  const [, given]: [string, WatchedEvent["parameters"]] = JSON.parse(String(args[FORM]))
  return events.filter(({ parameters }) => layoutOf(parameters) === layoutOf(given))
}

export const logDefaults = (
  { events, addresses }: WatchedEvents,
  written: unknown,
  problems: Array<Problem>,
): Fields => {
  const readable = withLayoutOf(written, events)
  if (readable.length === 0) {
    problems.push({ path: "args", message: "are not indexed as those of the selector's events" })
    return {}
  }
  const event = chooseItem(readable, written, "", problems)
  const args = indexedOf(event).flatMap(({ name, type }, i) => {
    const topic = event.filter[event.topic0 === null ? i : i + 1]?.[0]
    return topic === undefined ? [] : [[name, topicText(type, topic)]]
  })
  return { ...itemFields(event, Object.fromEntries(args)), ...(addresses?.[0] && { address: addresses[0] }) }
}

/** For the field `logs`: the defaults of each log that the test lists. */
export const otherLogDefaults = (lists: OtherLogs, written: unknown, own: Fields, problems: Array<Problem>): Fields =>
  Object.fromEntries(
    Object.entries(lists).map(([name, list]) => {
      const logs = (written as Fields | undefined)?.[name]
      const [first = "$"] = [list.address ?? []].flat()
      const emitter = first.startsWith("$") ? fieldAt({ address: own["to"] ?? null, ...own }, first.slice(1)) : first
      const defaultsOf = (log: unknown, i: number) => ({
        ...itemFields(chooseItem(eventsOf({ event: list.event }, []), log, `logs.${name}.${i}.`, problems)),
        ...(typeof emitter === "string" && { address: emitter }),
      })
      return [name, Array.isArray(logs) ? logs.map(defaultsOf) : []]
    }),
  )

/** Encodes the topics of a test's event. */
export const topicsOf = (event: WatchedEvent, fields: Fields): ReadonlyArray<string> => {
  const indexed = indexedOf(event).map((parameter) => {
    const value = (fields["args"] as Fields)[parameter.name]
    const read = isWord(parameter.type) && topicOf(parameter, typeof value === "boolean" ? value : String(value))
    // The field of any other type holds its topic.
    return read && "topic" in read ? read.topic : String(value)
  })
  return event.topic0 === null ? indexed : [event.topic0, ...indexed]
}

/**
 * Says why the selector would not select a test's event; null if it would. It encodes the event as a log, and routes
 * that. Any address counts as a child of a factory.
 */
export const logMiss = (watched: WatchedEvents, written: unknown, fields: Fields): string | null => {
  const event = { ...chooseItem(watched.events, written, "", []), lists: [] }
  const addresses = watched.factory === null ? watched.addresses : null
  const topics = topicsOf(event, fields)
  const place = { block: 0, blockHash: "", timestamp: null, index: 0, transactionHash: null, transactionIndex: null }
  const log = { ...place, address: fields["address"] as string, topics, data: "0x" }
  const shape = { ...makeShapes()(event), fits: null }
  if (new LogMatcher([{ id: "", addresses, children: null, event, shape }]).routes(topics[0], log).length > 0)
    return null
  const elsewhere = addressMiss("address", addresses, log.address, NO_LISTS)
  return elsewhere === null
    ? argumentMiss(event, log, NO_LISTS)!
    : `its \`address\` is ${address(log.address)}, ${elsewhere}`
}
