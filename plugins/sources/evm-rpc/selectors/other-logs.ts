import { Schema } from "effect"
import type { Problem, RecordType } from "../../../../core/plugin/index.ts"
import { recordOfAny } from "../wire/abi.ts"
import { eventsOf } from "./event.ts"
import { Signatures } from "./items.ts"
import type { WatchedEvent } from "./log-event.ts"
import { parseArgument, type Placeholders, type ValueOf } from "./reads/arguments.ts"
import { nameProblems, parameter } from "./reads/read.ts"

const Emitters = Schema.Union([Schema.String, Schema.Array(Schema.String)]).annotate({
  message:
    "expected an address, a field such as $address, or several; to use a list, leave it out and write logs.NAME.exists(l, l.address in list('ID'))",
})

/** Other logs of an event's transaction, by name. */
export const OtherLogs = Schema.Record(
  Schema.String,
  Schema.Struct({
    address: Schema.optionalKey(Emitters).annotateKey({
      description: "The contract: one address, several, or a field such as $address. All by default.",
    }),
    event: Signatures.annotateKey({ description: "The signature of an event, or several; * for every log." }),
    optional: Schema.optionalKey(Schema.Boolean).annotateKey({
      description: "Makes a list null, and not a dead letter, if it is too long or does not decode.",
    }),
  }),
)
export type OtherLogs = typeof OtherLogs.Type

/** A parsed entry of `logs`. */
export interface LogList {
  readonly name: string
  readonly events: ReadonlyArray<WatchedEvent>
  /** Null for all contracts. The function returns null if the event lacks a field that it refers to. */
  readonly addresses: ((valueOf: ValueOf) => ReadonlySet<string> | null) | null
  readonly isOptional?: boolean
}

/** The most entries of a selector's `logs`. */
const MAX_LISTS = 16
/** The most addresses of one such entry. */
const MAX_ADDRESSES = 500

const ADDRESS = parameter("address")

const parseAddresses = (
  path: string,
  written: typeof Emitters.Type,
  placeholders: Placeholders,
  problems: Array<Problem>,
): LogList["addresses"] => {
  const listed = [written].flat()
  if (listed.length === 0 || listed.length > MAX_ADDRESSES) {
    const fault = listed.length === 0 ? "is empty" : `has ${listed.length} addresses, but the limit is ${MAX_ADDRESSES}`
    problems.push({ path, message: `${fault}; leave the key out to match any` })
    return () => null
  }
  const parts = listed.map((one, i) =>
    parseArgument(typeof written === "string" ? path : `${path}.${i}`, ADDRESS, one, placeholders, problems),
  )
  return (valueOf) => {
    const misfits: Array<Problem> = []
    const addresses = new Set(parts.map((part) => part(valueOf, misfits) as string))
    return misfits.length === 0 ? addresses : null
  }
}

/** Parses the `logs` of a selector, and adds errors to `problems`. */
export const parseLogs = (
  written: OtherLogs,
  placeholders: Placeholders,
  problems: Array<Problem>,
): ReadonlyArray<LogList> => {
  const entries = Object.entries(written)
  if (entries.length > MAX_LISTS) {
    const message = `has ${entries.length} names, but the limit is ${MAX_LISTS}; one name can have several events`
    problems.push({ path: "logs", message })
    return []
  }
  return entries.map(([name, { address, event, optional = false }]) => {
    const own: Array<Problem> = []
    const events = eventsOf({ event }, own)
    if (address === undefined && events.some(({ topic0 }) => topic0 === null))
      own.push({
        path: "address",
        message: 'is missing: only the address of its contract distinguishes the logs of "*" or of an anonymous event',
      })
    const addresses = address === undefined ? null : parseAddresses("address", address, placeholders, own)
    // A leading _ keeps the list out of messages.
    problems.push(...nameProblems(`logs.${name}`, name.replace(/^_/, "")))
    for (const { path, message } of own) problems.push({ path: `logs.${name}.${path}`, message })
    return { name, events, addresses, isOptional: optional }
  })
}

const itemType = ({ events }: LogList): RecordType => ({
  kind: "record",
  fields: {
    name: { kind: "string" },
    signature: { kind: "string" },
    address: { kind: "address" },
    args: recordOfAny(events),
  },
})

/** The type of the field `logs`. A list that is not known is null, and never empty. */
export const logsType = (lists: ReadonlyArray<LogList>): RecordType => ({
  kind: "record",
  fields: Object.fromEntries(lists.map((list) => [list.name, { kind: "list", items: itemType(list), optional: true }])),
})
