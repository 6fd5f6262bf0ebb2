/*
 * The selector of the kind `state`, which reads contracts at regular blocks. Each reading is a sample, and with `each`,
 * every member of a table or list gets its own.
 *
 * `StateSelector` is what the user writes. `readStateSelector` parses it and checks what a schema cannot, such as
 * whether each member's values fit the reads, and returns the problems with their paths. `describeState` lists the
 * fields that a sample will have, so that predicates can be checked before any sample is taken.
 *
 * `ago` and `window` make a monitor keep earlier samples, so their cost is checked here too. For example, `every: 60s`
 * with `window: 24h` keeps 1,441 samples. With 50 members and 2 reads, that is 144,100 values, and the selector is
 * refused because the limit is 100,000.
 */
import { Schema } from "effect"
import {
  durationMs,
  extensionsOf,
  type Fields,
  type FieldType,
  formatCount,
  type Problem,
  type SelectorDescription,
} from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { announcedFields, readAnnouncers } from "./announcers.ts"
import { columnsOf, Each, readEach, type WatchedMembers } from "./each.ts"
import { blockFields } from "./fields.ts"
import { keyFieldOf, keyPlaceholders } from "./keys.ts"
import type { LogList } from "./other-logs.ts"
import { describeQueue } from "./queue.ts"
import { parseReads, type Read, readsType, SampledReads } from "./reads/read.ts"
import type { StateRequest } from "./reads/request.ts"
import {
  CAUSE_FIELDS,
  MINTED_FIELDS,
  peakFields,
  readLongWindow,
  readTrusted,
  windowFields,
  windowProblems,
} from "./state-window.ts"

const AGO = 'a time such as "1h" or "1d"'

/** What contracts answer at regular blocks. */
export const StateSelector = Schema.Struct({
  kind: Schema.Literal("state").annotateKey({ description: "Samples the state of contracts." }),
  every: Schema.optionalKey(Schema.Union([Schema.String, Schema.Finite])).annotateKey({
    description: "A time such as 5m, or a number of blocks; 60s by default.",
  }),
  each: Schema.optionalKey(Each).annotateKey({
    description:
      "Members that each get their own sample: a table, a list, a factory, the result of a function, or the calls in a queue. Reads refer to a member as $key, or to a part of a tuple as $key.token.",
  }),
  ago: Schema.optionalKey(Schema.String.annotate({ message: `expected ${AGO}` })).annotateKey({
    description: "A time such as 1h: previous is the newest sample that is at least this old, not the last one.",
  }),
  window: Schema.optionalKey(Schema.String.annotate({ message: `expected ${AGO}` })).annotateKey({
    description: "A time such as 1h: adds highest and lowest, the extremes of each integer in that time.",
  }),
  long_window: Schema.optionalKey(Schema.String.annotate({ message: `expected ${AGO}` })).annotateKey({
    description: "A time such as 24h, beside window: adds peaks, the values in that time from which a read has fallen.",
  }),
  include: Schema.optionalKey(Schema.Array(Schema.Literals(["transaction", "minted"]))).annotateKey({
    description: "Adds the transaction that changed a read since the last sample, or the mints that a token logged.",
  }),
  reads: Schema.optionalKey(SampledReads).annotateKey({
    description: "What to read, under names of your choice. Only a selector of a queue has none.",
  }),
})
export type StateSelector = typeof StateSelector.Type

type SelectorWithReads = StateSelector & Required<Pick<StateSelector, "reads">>

/** A block is sampled when its number, or its time in seconds, reaches a multiple of `length`. */
export interface Interval {
  readonly unit: "blocks" | "seconds"
  readonly length: number
}

/** The block time with which estimates convert between blocks and seconds. */
const USUAL_BLOCK_SECONDS = 12

/** About how many blocks an interval has. */
export const usualDistance = ({ unit, length }: Interval): number =>
  unit === "blocks" ? length : Math.ceil(length / USUAL_BLOCK_SECONDS)

/** The most that a monitor keeps for `ago` or `window`: samples times members times reads. */
export const MAX_KEPT_VALUES = 100_000

/** A parsed selector. */
export interface WatchedState extends WatchedMembers {
  readonly kind: "state"
  readonly every: Interval
  /** How old the sample is that each one is compared with, in seconds; null without `ago`. */
  readonly ago: number | null
  /** The length of the window in seconds; null without `window`. A selector cannot also have `ago`. */
  readonly window: number | null
  readonly longWindow: number | null
  /** By the name of a read: the receivers whose transfers are no fall, in lower case. */
  readonly trusted: ReadonlyMap<string, ReadonlySet<string>>
  /** By the name of a read: the events that announce its changes. */
  readonly announcers: ReadonlyMap<string, LogList>
  readonly includesTransaction: boolean
  readonly includesMinted: boolean
  readonly reads: ReadonlyArray<Read>
  /** The type of a member's key; null without `each`. */
  readonly keyType: FieldType | null
}

/** Its reads, and the one that lists its members. */
export const allReadsOf = ({ reads, call }: WatchedState): ReadonlyArray<Read> =>
  call === null ? reads : [call.read, ...reads]

/** For how many seconds a monitor needs its samples; null if it needs only the last. */
export const reachOf = ({ ago, window }: WatchedState): number | null => ago ?? window

const readInterval = (every: string | number, problems: Array<Problem>): Interval => {
  const interval: Interval =
    typeof every === "number"
      ? { unit: "blocks", length: every }
      : { unit: "seconds", length: durationMs(every) / 1000 }
  if (!Number.isSafeInteger(interval.length) || interval.length < 1) {
    const message = `expected a number of blocks such as 5, or a time such as "60s" or "1h", but found ${JSON.stringify(every)}`
    problems.push({ path: "every", message })
  }
  return interval
}

/**
 * Parses `ago` or `window` into seconds, and refuses one that would keep too many values. `values` counts those of one
 * sample, as far as the selector tells.
 */
const readReach = (
  path: "ago" | "window",
  written: string,
  every: Interval,
  values: number,
  problems: Array<Problem>,
): number => {
  const seconds = durationMs(written) / 1000
  const distance = every.unit === "seconds" ? every.length : every.length * USUAL_BLOCK_SECONDS
  const kept = (Math.ceil(seconds / distance) + 1) * values
  if (!Number.isSafeInteger(seconds) || seconds < 1)
    problems.push({ path, message: `expected ${AGO}, but found ${JSON.stringify(written)}` })
  else if (distance > 0 && kept > MAX_KEPT_VALUES) {
    const message = `would keep about ${formatCount(kept)} values (samples × members × reads), but the limit is ${formatCount(MAX_KEPT_VALUES)}; raise every, or lower ${path}`
    problems.push({ path, message })
  }
  return seconds
}

/** A member's request for each read, or why one of its values does not fit. */
export const requestsOf = (reads: ReadonlyArray<Read>, row: Fields): ReadonlyArray<StateRequest> | string => {
  const requests: Array<StateRequest> = []
  for (const read of reads) {
    const request = read.request((name) => row[name] ?? null)
    if ("problem" in request) return request.problem
    requests.push(request)
  }
  return requests
}

const keyKindOf = ({ list, queue, rows }: WatchedMembers, reads: ReadonlyArray<Read>): "address" | "string" => {
  if (queue !== null) return "string"
  if (list === null) return rows.every(({ key }) => evmAddress.parse(key) !== null) ? "address" : "string"
  // A list has no type. Its values are addresses if the reads accept no shorter hex.
  const fits = (key: string) => typeof requestsOf(reads, { key }) !== "string"
  return fits(`0x${"11".repeat(20)}`) && !fits("0x11") ? "address" : "string"
}

const optionalProblems = (selector: SelectorWithReads, reads: ReadonlyArray<Read>): ReadonlyArray<Problem> => [
  ...(reads.length > 0 && reads.every(({ isOptional }) => isOptional)
    ? [{ path: "reads", message: "are all optional; leave that key out of the read that the monitor is about" }]
    : []),
  ...Object.entries(selector.reads).flatMap(([name, read]) =>
    (["network", "plugin", "trusted", "announced_by"] as const)
      .filter((key) => read.optional === true && read[key] !== undefined)
      .map((key) => ({ path: `reads.${name}.optional`, message: `cannot be combined with ${key}; leave it out` })),
  ),
]

/** Parses a selector, or returns all its problems. */
export const readStateSelector = (
  written: StateSelector,
): WatchedState | { readonly problems: ReadonlyArray<Problem> } => {
  const selector = { reads: {}, ...written }
  const problems: Array<Problem> = []
  const every = readInterval(selector.every ?? "60s", problems)
  const find = extensionsOf(written)
  const members = readEach(selector.each, problems, find)
  if (members.queue !== null) {
    for (const key of Object.keys(written).filter((one) => !["kind", "every", "each"].includes(one)))
      problems.push({ path: key, message: "cannot be combined with each.queue; leave it out" })
    if (problems.length > 0) return { problems }
  }
  const columns = selector.each === undefined ? [] : [...columnsOf(members.rows)]
  const type = members.factory?.paramType ?? members.call?.keyType ?? null
  const values = Math.max(1, members.rows.length) * Object.keys(selector.reads).length
  const ago = selector.ago === undefined ? null : readReach("ago", selector.ago, every, values, problems)
  const window = selector.window === undefined ? null : readReach("window", selector.window, every, values, problems)
  const ofReads: Array<Problem> = []
  const placeholders = type === null ? columns.map((name) => ({ name, type })) : keyPlaceholders(type)
  const reads = parseReads(selector.reads, new Map(placeholders.map((one) => [one.name, one.type])), ofReads, find)
  if (ofReads.length > 0) return { problems: [...problems, ...ofReads] }
  if (reads.length === 0 && members.queue === null)
    problems.push({ path: "reads", message: `${"reads" in written ? "" : "is missing; "}expected at least one read` })
  for (const [i, row] of members.rows.entries()) {
    const requests = requestsOf(reads, row)
    if (typeof requests === "string") problems.push({ path: `each.${i}`, message: `does not fit ${requests}` })
  }
  problems.push(...windowProblems(selector, reads))
  const announcers = readAnnouncers(selector, problems)
  const trusted = readTrusted(selector, reads, problems)
  const longWindow = readLongWindow(selector, window, problems)
  problems.push(...optionalProblems(selector, reads))
  if (problems.length > 0) return { problems }
  return {
    kind: "state",
    every,
    ago,
    window,
    longWindow,
    trusted,
    announcers,
    includesTransaction: selector.include?.includes("transaction") === true,
    includesMinted: selector.include?.includes("minted") === true,
    reads,
    ...members,
    keyType: selector.each === undefined ? null : keyFieldOf(type ?? { kind: keyKindOf(members, reads) }),
  }
}

/** The fields of a sample, and those that identify it. */
export const describeState = ({
  reads,
  keyType,
  list,
  queue,
  window,
  longWindow,
  trusted,
  announcers,
  includesTransaction,
  includesMinted,
}: WatchedState): SelectorDescription => {
  if (queue !== null) return describeQueue(queue)
  const values = readsType(reads)
  const [first, ...others] = reads.filter(({ isOptional }) => !isOptional)
  const check = (key: string) => {
    const requests = requestsOf(reads, { key })
    return typeof requests === "string" ? `a value that fits $key (${requests})` : null
  }
  return {
    fields: {
      kind: "record",
      fields: {
        kind: { kind: "string" },
        ...(keyType === null ? {} : { key: keyType }),
        reads: values,
        previous: { kind: "record", optional: true, fields: { reads: values, block: blockFields } },
        ...(window !== null && windowFields(reads, [...trusted.keys()])),
        ...(longWindow !== null && peakFields(reads)),
        ...(announcers.size > 0 && announcedFields([...announcers.keys()])),
        ...(includesTransaction && CAUSE_FIELDS),
        ...(includesMinted && MINTED_FIELDS),
        block: blockFields,
      },
    },
    identity: ["block.number", "block.hash", ...(keyType === null ? [] : ["key"])],
    samples: true,
    plotted: others.length === 0 ? ["reads", first!.name] : "reads",
    ...(list === null ? {} : { lists: [{ list, path: "each", field: ["key"], check }] }),
  }
}
