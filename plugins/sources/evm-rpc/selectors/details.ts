import { Schema } from "effect"
import {
  extensionsOf,
  type FieldHints,
  type FieldType,
  type Problem,
  type RecordType,
  type SelectorDescription,
} from "../../../../core/plugin/index.ts"
import { UINT256 } from "../wire/abi.ts"
import { type LogList, logsType, OtherLogs, parseLogs } from "./other-logs.ts"
import { parseReads, type Read, Reads, readsType } from "./reads/read.ts"

const Include = Schema.Array(Schema.Literals(["transaction", "token", "gas", "calls", "payment"]))

/** The keys with which a selector asks for details: fields that cost further requests. */
export const includeKey = {
  include: Schema.optionalKey(Include).annotateKey({
    description: "What to add to each event. All but payment cost further requests.",
  }),
}
export const readsKey = {
  reads: Schema.optionalKey(Reads).annotateKey({
    description:
      "Contract state to read with each event, under names of your choice. A value such as $args.owner refers to a field of the event, and $$ stands for a real $.",
  }),
}
export const logsKey = {
  logs: Schema.optionalKey(OtherLogs).annotateKey({
    description:
      "Other logs of the same transaction, as lists under names of your choice. Messages leave out a list whose name begins with _. A reverted call has no logs.",
  }),
}

export interface DetailedSelector {
  readonly kind: string
  readonly include?: ReadonlyArray<string>
  readonly reads?: Reads
  readonly logs?: OtherLogs
}

const KINDS = new Set(["event", "call", "transaction", "native_transfer"])

export const wantsReads = ({ kind, reads }: DetailedSelector): boolean => KINDS.has(kind) && reads !== undefined

export const wantsDetails = (selector: DetailedSelector): boolean =>
  KINDS.has(selector.kind) && (selector.include ?? selector.logs ?? selector.reads) !== undefined

const TRANSACTION: RecordType["fields"] = {
  from: { kind: "address", optional: true },
  to: { kind: "address", optional: true },
  value: { ...UINT256, optional: true },
  nonce: { kind: "number", optional: true },
  gas_used: { kind: "int", optional: true },
  effective_gas_price: { kind: "int", optional: true },
  input: { kind: "bytes", optional: true },
  status: { kind: "string", optional: true },
}

/**
 * The fields that `include: ["gas"]` adds to `transaction`. They are apart from `TRANSACTION`, so that the matches of
 * monitors which include only that keep their bytes.
 */
const GAS: RecordType["fields"] = {
  gas_limit: { kind: "int", optional: true },
  gas_price: { kind: "int", optional: true },
  max_fee_per_gas: { kind: "int", optional: true },
  max_priority_fee_per_gas: { kind: "int", optional: true },
}

const TOKEN: RecordType = {
  kind: "record",
  fields: {
    symbol: { kind: "string", optional: true },
    name: { kind: "string", optional: true },
    decimals: { kind: "number", optional: true },
  },
}

/** The type of the field `calls`. */
export const CALLS: FieldType = {
  kind: "list",
  optional: true,
  items: {
    kind: "record",
    fields: {
      via: { kind: "string" },
      to: { kind: "address" },
      value: UINT256,
      input: { kind: "bytes" },
      through: { kind: "address", optional: true },
      token: TOKEN,
    },
  },
}

/** The type of the field `unqueued`, which is true if a Safe has run a transaction that its queue never showed. */
const UNQUEUED: FieldType = { kind: "bool", optional: true, sparse: true }

const hintOf = (include: string) => `add "include": ["${include}"] to the selector`

const HINTS: FieldHints = {
  token: hintOf("token"),
  calls: hintOf("calls"),
  payment: hintOf("payment"),
  logs: 'add "logs": { "NAME": { "address": …, "event": … } } to an event or call selector',
  via: 'add "depth": "any" to a call or transaction selector',
  ...Object.fromEntries(Object.keys(TRANSACTION).map((name) => [`transaction.${name}`, hintOf("transaction")])),
  ...Object.fromEntries(Object.keys(GAS).map((name) => [`transaction.${name}`, hintOf("gas")])),
}

/** Lists the paths of all fields with their types. Each is a placeholder, such as `$address` or `$args.order.maker`. */
const pathsOf = (fields: RecordType["fields"], prefix = ""): ReadonlyArray<readonly [string, FieldType]> =>
  Object.entries(fields).flatMap(([name, type]) => [
    [prefix + name, type] as const,
    ...(type.kind === "record" ? pathsOf(type.fields, `${prefix}${name}.`) : []),
  ])

const placeholdersOf = (fields: RecordType["fields"]) => new Map(pathsOf({ address: { kind: "address" }, ...fields }))

/** The reads of a selector whose events have these fields. Except in a log, `$address` is `$to`. Adds errors to `problems`. */
export const readsOf = (
  selector: DetailedSelector,
  fields: RecordType["fields"],
  problems: Array<Problem>,
): ReadonlyArray<Read> => parseReads(selector.reads ?? {}, placeholdersOf(fields), problems, extensionsOf(selector))

/** Parses the lists of other logs of a selector whose events have these fields. Adds errors to `problems`. */
export const logsOf = (
  { logs = {} }: DetailedSelector,
  fields: RecordType["fields"],
  problems: Array<Problem>,
): ReadonlyArray<LogList> => parseLogs(logs, placeholdersOf(fields), problems)

export type Described = SelectorDescription | { readonly problems: ReadonlyArray<Problem> }

/** Adds the fields of `include`, `logs` and `reads`, or their problems, to the description of a selector. */
export const describeDetails = (selector: DetailedSelector, described: Described): Described => {
  if (!KINDS.has(selector.kind)) return described
  const { include = [], logs, reads } = selector
  if ("problems" in described) {
    const problems = [...described.problems]
    // The fields are not known, so any placeholder is accepted.
    parseReads(reads ?? {}, { get: () => null, keys: () => [] }, problems, extensionsOf(selector))
    parseLogs(logs ?? {}, { get: () => null, keys: () => [] }, problems)
    return { problems }
  }
  const fields = { ...described.fields.fields }
  const { transaction } = fields
  if (transaction?.kind === "record") {
    const added = { ...(include.includes("transaction") && TRANSACTION), ...(include.includes("gas") && GAS) }
    fields["transaction"] = { ...transaction, fields: { ...transaction.fields, ...added } }
  }
  if (include.includes("token")) fields["token"] = TOKEN
  const problems: Array<Problem> = []
  if (include.includes("calls")) {
    if (selector.kind === "event") Object.assign(fields, { calls: CALLS, unqueued: UNQUEUED })
    else problems.push({ path: "include", message: "only the kind event has calls; leave them out" })
  }
  if (logs !== undefined) fields["logs"] = logsType(logsOf(selector, fields, problems))
  if (reads !== undefined) fields["reads"] = readsType(readsOf(selector, fields, problems))
  return problems.length > 0 ? { problems } : { ...described, fields: { ...described.fields, fields }, hints: HINTS }
}
