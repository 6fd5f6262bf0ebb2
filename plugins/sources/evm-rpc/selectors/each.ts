import { Schema } from "effect"
import { type Fields, type FindExtension, ListReference, type Problem } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { Factory, readFactory, type WatchedFactory } from "./factory.ts"
import { Signature } from "./items.ts"
import { MEMBER_FUNCTION, type MemberCall, readMemberCall } from "./member-call.ts"
import { QUEUE_NAMES, readQueue, type WatchedQueue } from "./queue.ts"

export const MAX_MEMBERS = 10_000

const Table = Schema.Array(Schema.Record(Schema.String, Schema.Json))

/**
 * An `each` that names where its members come from: a list, a factory, a queue or a function. It is one struct instead
 * of a union, so that an error inside the factory is reported as such.
 */
const Reference = Schema.Struct({
  list: Schema.optionalKey(ListReference.fields.list).annotateKey({
    description: "The id of the list whose values are the members.",
  }),
  factory: Schema.optionalKey(Factory).annotateKey({ description: "The factory whose contracts are the members." }),
  queue: Schema.optionalKey(Schema.Literals(QUEUE_NAMES)).annotateKey({
    description: "The kind of contract at address. The members are the calls that wait there.",
  }),
  address: Schema.optionalKey(Schema.String).annotateKey({ description: "The contract that lists the members." }),
  trusted: Schema.optionalKey(Schema.Array(Schema.String)).annotateKey({
    description: "With queue: further contracts to which a Safe may make delegate calls.",
  }),
  function: Schema.optionalKey(Signature).annotateKey({
    description: "The signature of its function that returns the members as an array.",
  }),
  plugin: Schema.optionalKey(Schema.String).annotateKey({
    description: "The name of your own function that returns the members as an array.",
  }),
  args: Schema.optionalKey(Schema.Array(Schema.Unknown)).annotateKey({ description: "That call's arguments." }),
}).annotate({ title: "List, factory or function" })

/** The members that a `state` selector samples one by one. */
export const Each = Schema.Union([Table, Reference])

/** The values of a member's placeholders. */
export type Row = Fields & { readonly key: string }

/** A parsed `each`. It has a factory, a list, a call, a queue or rows. */
export interface WatchedMembers {
  readonly factory: WatchedFactory | null
  readonly list: string | null
  readonly call: MemberCall | null
  readonly queue: WatchedQueue | null
  readonly rows: ReadonlyArray<Row>
}

export const columnsOf = (rows: ReadonlyArray<Fields>): ReadonlySet<string> =>
  new Set(["key", ...rows.flatMap(Object.keys)])

const readTable = (table: typeof Table.Type, problems: Array<Problem>): ReadonlyArray<Row> => {
  if (table.length === 0 || table.length > MAX_MEMBERS)
    problems.push({ path: "each", message: `expected 1 to ${MAX_MEMBERS} members, but found ${table.length}` })
  const positions = new Map<string, number>()
  return table.map((row, i) => {
    const path = `each.${i}.key`
    const text = typeof row["key"] === "string" || Number.isSafeInteger(row["key"]) ? String(row["key"]) : ""
    const key = evmAddress.parse(text) ?? text
    if (key === "") problems.push({ path, message: "expected an address, a name or a whole number" })
    else if (positions.has(key))
      problems.push({ path, message: `each.${positions.get(key)} has the same key; give every member its own` })
    else positions.set(key, i)
    return { ...row, key }
  })
}

/** Parses `each`, and adds errors to `problems`. Without it there is one member, whose key is empty. */
export const readEach = (
  each: typeof Each.Type | undefined,
  problems: Array<Problem>,
  find: FindExtension,
): WatchedMembers => {
  const none = { factory: null, list: null, call: null, queue: null, rows: [] }
  if (each === undefined) return { ...none, rows: [{ key: "" }] }
  if ("length" in each) return { ...none, rows: readTable(each, problems) }
  if (each.queue !== undefined) {
    for (const key of Object.keys(each).filter((one) => !["queue", "address", "trusted"].includes(one)))
      problems.push({ path: `each.${key}`, message: "cannot be combined with queue; leave it out" })
    return { ...none, queue: readQueue({ ...each, queue: each.queue }, problems) }
  }
  const { list, factory, trusted, ...call } = each
  if (trusted !== undefined) problems.push({ path: "each.trusted", message: "needs queue; leave it out" })
  const isCall = Object.keys(call).length > 0
  const isNamed = (call.function ?? call.plugin) !== undefined
  if ([list !== undefined, factory !== undefined, isCall].filter(Boolean).length !== 1)
    problems.push({
      path: "each",
      message: "expected a table, or either list, or factory, or address and function, or plugin",
    })
  else if (isCall && !isNamed)
    problems.push({ path: "each.function", message: `is missing; expected a signature such as ${MEMBER_FUNCTION}` })
  return {
    ...none,
    list: list ?? null,
    factory: factory === undefined ? null : readFactory("each.factory", factory, "keys", problems),
    call: isNamed ? readMemberCall(call, problems, find) : null,
  }
}
