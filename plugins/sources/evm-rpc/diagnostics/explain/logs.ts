import { errorText } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { topicText } from "../../selectors/addresses-and-lists.ts"
import type { WatchedEvents } from "../../selectors/event.ts"
import type { WatchedEvent } from "../../selectors/log-event.ts"
import { compileArguments } from "../../wire/decode.ts"
import type { Log } from "../../wire/logs.ts"
import { eventOfTopic } from "../../wording/known.ts"
import { address, contractMiss, counted, few, type Members, type Miss, proxyAdvice } from "./words.ts"

export const nameOfLog = ({ topics: [topic] }: Log): string => {
  if (topic === undefined) return "an anonymous event"
  const signature = eventOfTopic(topic.toLowerCase())
  return signature === undefined ? `the event with topic ${topic.replace(/[^\dA-Fa-fx]/g, "?")}` : `\`${signature}\``
}

const showTopic = (type: string, topic: string): string => {
  const text = topicText(type, topic).replace(/[^\w-]/g, "?")
  return type === "address" ? evmAddress.format(text) : text
}

/** The first indexed argument that `args` does not accept. */
export const argumentMiss = (event: WatchedEvent, log: Log, { views, block }: Members): string | undefined => {
  const first = event.topic0 === null ? 0 : 1
  for (const [i, { name, type }] of event.parameters.filter(({ indexed }) => indexed).entries()) {
    const topic = log.topics[first + i]!.toLowerCase()
    const has = `its \`${name}\` is ${showTopic(type, topic)}`
    const wanted = event.filter[first + i]
    if (wanted && !wanted.includes(topic))
      return `${has}, and the selector's \`args\` wants ${few(wanted, "or", (one) => showTopic(type, one))}`
    const use = event.lists.find(({ position }) => position === first + i)
    if (use && !views!(use).has(use.textOf(topic), block)) return `${has}, which is not in list "${use.list}"`
  }
  return undefined
}

const layoutMiss = (event: WatchedEvent, log: Log): string | undefined => {
  const firstTopic = event.topic0 === null ? 0 : 1
  if (log.topics.length !== event.topics) {
    const has = log.topics.length - firstTopic
    const wants = event.topics - firstTopic
    return `it has ${counted(has, "indexed argument")}, and the selector's signature has ${wants}. Put \`indexed\` where the contract has it`
  }
  try {
    compileArguments({ ...event, firstTopic })(log.topics, log.data)
    return undefined
  } catch (error) {
    return `it does not decode (${errorText(error)}). Put \`indexed\` where the contract has it`
  }
}

/** How a log that was not selected differs; null if it has nothing in common with the selector. */
export const logMiss = (watched: WatchedEvents, log: Log, members: Members): Miss | null => {
  const topic = log.topics[0]?.toLowerCase()
  const named = watched.events.filter(({ topic0 }) => topic0 === topic)
  const elsewhere = contractMiss(watched, log.address, members)
  const candidates = named.length > 0 || elsewhere !== null ? named : watched.events.filter(({ topic0 }) => !topic0)
  const event = candidates.find(({ topics }) => topics === log.topics.length) ?? named[0]
  const by = address(log.address)
  if (event === undefined) {
    if (elsewhere !== null || (watched.addresses === null && !members.lists.some(({ path }) => path === "address")))
      return null
    const wanted = few(
      watched.events.map(({ signature }) => `\`${signature}\``),
      "or",
    )
    return { distance: 3, text: `${by} emitted ${nameOfLog(log)}, but the selector wants ${wanted}.` }
  }
  const emitted = `\`${event.name}\` was emitted by ${by}`
  const miss = layoutMiss(event, log) ?? argumentMiss(event, log, members)
  if (elsewhere !== null && (watched.factory === null || miss === undefined)) {
    const distance = miss === undefined ? 2 : 4
    return { distance, text: `${emitted}, ${elsewhere}.${proxyAdvice(watched, log.address)}` }
  }
  if (miss !== undefined) return { distance: 1, text: `${emitted}, but ${miss}.` }
  return {
    distance: 0,
    text: `${emitted} and fits the selector, but reading the block did not return it. A node may omit logs: run a recheck, and set "audit": "receipts".`,
  }
}
