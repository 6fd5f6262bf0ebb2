import { isListReference, type Problem } from "../../../../core/plugin/index.ts"
import type { NamedParameter } from "../wire/abi.ts"
import { type ArgumentFilter, topicOf } from "./argument-filter.ts"
import type { Item } from "./items.ts"
import { type TopicList, topicLists } from "./addresses-and-lists.ts"

/** One of the events that a selector looks for. */
export interface WatchedEvent {
  readonly name: string
  /** The canonical signature, such as `Transfer(address,address,uint256)`. */
  readonly signature: string
  readonly parameters: ReadonlyArray<NamedParameter>
  /** The hash of the signature; null for an anonymous event. */
  readonly topic0: string | null
  /** How many topics a log of it has. */
  readonly topics: number
  /** The values that each topic may have; null for any. */
  readonly filter: ReadonlyArray<ReadonlyArray<string> | null>
  readonly lists: ReadonlyArray<TopicList>
  /** The indexed strings and bytes whose required value looks like a hash already. */
  readonly hashedTwice: ReadonlyArray<string>
  /** Set if a factory announces contracts with it. One that does not decode leaves a contract unwatched for good. */
  readonly isAnnouncement?: true
}

/** The most topics of a log. The first is the signature's hash, unless the event is anonymous. */
const MAX_TOPICS = 4

/** In place of a signature: every log, whatever its topics and data. */
export const ANY_EVENT = "*"

/** What `ANY_EVENT` stands for: an anonymous event without arguments for each count of topics. */
export const ANY_LOGS: ReadonlyArray<WatchedEvent> = Array.from({ length: MAX_TOPICS + 1 }, (_, topics) => ({
  name: "log",
  signature: ANY_EVENT,
  parameters: [],
  topic0: null,
  topics,
  filter: Array.from({ length: topics }, () => null),
  lists: [],
  hashedTwice: [],
}))

const readFilter = (
  { path, parameters, abi }: Item<"event">,
  args: ArgumentFilter,
  problems: Array<Problem>,
): ReadonlyArray<ReadonlyArray<string> | null> => {
  const indexed = parameters.filter((parameter) => parameter.indexed)
  for (const name of Object.keys(args)) {
    if (indexed.some((parameter) => parameter.name === name)) continue
    const why = parameters.some((parameter) => parameter.name === name)
      ? `'${name}' is not indexed in ${abi.name}, so nodes cannot filter by it; compare args.${name} in the predicate`
      : `${abi.name} (${path}) has no argument '${name}'; its indexed ones are ${indexed.map((parameter) => parameter.name).join(", ") || "none"}`
    problems.push({ path: `args.${name}`, message: why })
  }
  return indexed.map((parameter) => {
    const wanted = Object.hasOwn(args, parameter.name) ? args[parameter.name] : undefined
    if (wanted === undefined || isListReference(wanted)) return null
    const values = Array.isArray(wanted) ? wanted : [wanted]
    if (values.length === 0)
      problems.push({
        path: `args.${parameter.name}`,
        message: "the list is empty; leave the key out to match any value",
      })
    const topics = new Set<string>()
    for (const [i, value] of values.entries()) {
      const read = topicOf(parameter, value)
      if ("topic" in read) topics.add(read.topic)
      else
        problems.push({
          path: Array.isArray(wanted) ? `args.${parameter.name}.${i}` : `args.${parameter.name}`,
          message: `${JSON.stringify(value)} is not a valid ${parameter.type}: expected ${read.expected}`,
        })
    }
    return [...topics]
  })
}

const looksLikeHash = (value: unknown): boolean => typeof value === "string" && /^0x[\da-f]{64}$/i.test(value)

/** Reads an event whose indexed arguments must have the values in `args`. */
export const readEvent = (item: Item<"event">, args: ArgumentFilter, problems: Array<Problem>): WatchedEvent => {
  const { path, abi, signature, hash, parameters } = item
  const anonymous = "anonymous" in abi && abi.anonymous === true
  const indexed = parameters.filter((parameter) => parameter.indexed).length
  const most = anonymous ? MAX_TOPICS : MAX_TOPICS - 1
  if (indexed > most)
    problems.push({
      path,
      message: `${indexed} parameters are indexed; an ${anonymous ? "anonymous " : ""}event can have ${most}`,
    })
  const topic0 = anonymous ? null : hash
  const filter = readFilter(item, args, problems)
  return {
    name: abi.name,
    signature,
    parameters,
    topic0,
    topics: anonymous ? indexed : 1 + indexed,
    filter: topic0 === null ? filter : [[topic0], ...filter],
    lists: topicLists(
      parameters.filter((parameter) => parameter.indexed),
      anonymous ? 0 : 1,
      args,
    ),
    hashedTwice: parameters
      .filter(({ name, type }) => (type === "string" || type === "bytes") && [args[name]].flat().some(looksLikeHash))
      .map(({ name }) => name),
  }
}
