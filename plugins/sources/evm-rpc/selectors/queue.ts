/* The selector of calls that wait: a `state` selector with `each: { queue, address }`. */
import type { FieldType, Problem, RecordType, SelectorDescription } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { CALLS } from "./details.ts"
import { blockFields } from "./fields.ts"
import { VERDICT } from "./verdict.ts"

/** True for a call that has ended in blocks whose logs could not be read. */
const MAY_HAVE_RUN = { kind: "bool", optional: true } as const

/** The hashes that a proposal to a Safe approves, each with the proposal that has it, if that is known. */
const APPROVALS: FieldType = {
  kind: "list",
  optional: true,
  sparse: true,
  items: {
    kind: "record",
    fields: {
      hash: { kind: "bytes" },
      safe: { kind: "address", optional: true },
      calls: CALLS,
      verdict: { ...VERDICT, optional: true },
      harmful: { kind: "bool" },
    },
  },
}

/**
 * The kinds of queues that `each.queue` can name, each with the fields of `waiting.details` that its calls have. Integers
 * of kind `int` are stored as decimal text, and addresses in lower case.
 */
export const QUEUE_DETAILS = {
  timelock: {},
  "compound-timelock": { hashes: { kind: "list", items: { kind: "bytes" } }, may_have_run: MAY_HAVE_RUN },
  governor: { title: { kind: "string" }, vote_end: { kind: "int" } },
  "zodiac-delay": { may_have_run: MAY_HAVE_RUN },
  "access-manager": { caller: { kind: "address", optional: true }, may_have_run: MAY_HAVE_RUN },
  safe: {
    nonce: { kind: "int" },
    safe_nonce: { kind: "int" },
    safe_tx_hash: { kind: "bytes" },
    domain_hash: { kind: "bytes" },
    message_hash: { kind: "bytes" },
    claimed_hash: { kind: "bytes", optional: true },
    signers: { kind: "list", items: { kind: "address" } },
    threshold: { kind: "int" },
    approves: APPROVALS,
    approver: { kind: "address", optional: true, sparse: true },
    delegates: { kind: "list", items: { kind: "address" } },
    refund_drains: { kind: "bool" },
    operations: { kind: "list", optional: true, items: { kind: "bytes" } },
    has_failed: { kind: "bool", optional: true },
    runs_announced: { kind: "bool", optional: true },
    may_have_run: MAY_HAVE_RUN,
  },
} as const satisfies Readonly<Record<string, RecordType["fields"]>>

export type QueueName = keyof typeof QUEUE_DETAILS

export const QUEUE_NAMES = Object.keys(QUEUE_DETAILS) as ReadonlyArray<QueueName>

/** A parsed `each` that names a queue. Its addresses are in lower case. */
export interface WatchedQueue {
  readonly name: QueueName
  readonly address: string
  readonly trusted: ReadonlySet<string>
}

interface WrittenQueue {
  readonly queue: QueueName
  readonly address?: string | undefined
  readonly trusted?: ReadonlyArray<string> | undefined
}

/** Parses the keys of `each` that name a queue, and adds errors to `problems`. */
export const readQueue = ({ queue, address, trusted = [] }: WrittenQueue, problems: Array<Problem>): WatchedQueue => {
  const parse = (path: string, text: string | undefined) => {
    const parsed = evmAddress.parse(text ?? "")
    const found = text === undefined ? "nothing" : JSON.stringify(text)
    if (parsed === null) problems.push({ path, message: `expected an address, but found ${found}` })
    return parsed ?? ""
  }
  return {
    name: queue,
    address: parse("each.address", address),
    trusted: new Set(trusted.map((text, i) => parse(`each.trusted.${i}`, text))),
  }
}

/** The type of the field `waiting`. */
export const waitingType = (queue: QueueName): RecordType => ({
  kind: "record",
  fields: {
    queue: { kind: "string" },
    address: { kind: "address" },
    executor: { kind: "address" },
    sender: { kind: "address", optional: true },
    relayer: { kind: "address", optional: true },
    stage: { kind: "string" },
    ended: { kind: "string", optional: true },
    runs_from: { kind: "number", optional: true },
    runs_until: { kind: "number", optional: true },
    /** Whether this is the call's first event. */
    is_new: { kind: "bool" },
    /** Whether its stage, time or content has changed in a way that sends an update. */
    is_changed: { kind: "bool" },
    /** Whether a watch would raise a critical alarm for the call. */
    pages: { kind: "bool" },
    details: { kind: "record", fields: QUEUE_DETAILS[queue] },
  },
})

/** The fields of a waiting call's sample, and those that identify it. */
export const describeQueue = ({ name }: WatchedQueue): SelectorDescription => ({
  fields: {
    kind: "record",
    fields: {
      kind: { kind: "string" },
      key: { kind: "string" },
      waiting: waitingType(name),
      calls: CALLS,
      verdict: { ...VERDICT, optional: true },
      transaction: { kind: "record", optional: true, fields: { hash: { kind: "bytes" } } },
      block: blockFields,
    },
  },
  identity: ["block.number", "block.hash", "key"],
  samples: true,
})
