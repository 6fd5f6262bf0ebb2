import { Context, Predicate, Schema, Struct } from "effect"
import { oneLine } from "../../base/defang.ts"
import type { Json, JsonObject } from "../../model/fields.ts"
import { ResourceId } from "../../model/resource.ts"
import type { AuditOutcome, AuditRow } from "../../storage/operations/audit.ts"

/** The actors that have no name of their own. */
export const ACTORS = {
  program: "the program",
  seeds: "seed files",
  server: "the server",
  /** Releases up to 0.5.0 wrote rows under this name, so no token may take it. */
  oldServer: "a server of an earlier release",
} as const

/** The name under which the audit log records what a program changes. Provide it around a call. */
export const Actor = Context.Reference<string>("blockwatcher/Actor", { defaultValue: () => ACTORS.program })

/** Who asked for what, without secrets. The servers of a cluster send it along with a forwarded call. */
export const AuditRequest = Schema.Struct({
  id: Schema.String,
  time: Schema.Finite,
  actor: Schema.String,
  operation: Schema.String,
  kind: Schema.NullOr(Schema.String),
  resource: Schema.NullOr(Schema.String),
  arguments: Schema.Record(Schema.String, Schema.Json),
})
export type AuditRequest = typeof AuditRequest.Type

/** The arguments of a call, as the caller gave them. */
export type Arguments = { readonly [name: string]: unknown }

const MAX_ACTOR = 200
const MAX_ARGUMENTS = 20
const MAX_NAMES = 20

/** The arguments that name something. Any other text may be a secret. */
const NAMES = new Set([
  "network",
  "monitor",
  "match",
  "matches",
  "search",
  "severity",
  "sink",
  "sinks",
  "action",
  "store",
  "state",
  "states",
  "kind",
  "address",
  "to",
  "moveTo",
  "recipient",
  "paymentId",
])

const isResourceId = Schema.is(ResourceId)

/**
 * Whether a value is a name, the id of a dead letter or delivery, or a server's address. No URL, header or password has
 * this form.
 */
const isName = (value: unknown): value is string =>
  typeof value === "string" && /^(\w[\w.-]{0,252}(:\d{1,16})?|\[[\da-f:]{2,39}\]:\d{1,5})$/i.test(value)

const safeValue = (name: string, value: unknown): Json | undefined => {
  if (typeof value === "boolean") return value
  if (typeof value === "number" || typeof value === "bigint") {
    return Number.isSafeInteger(Number(value)) ? Number(value) : undefined
  }
  if (value instanceof Date) return value.toJSON()
  if (Array.isArray(value)) {
    return NAMES.has(name) && value.length <= MAX_NAMES && value.every(isName) ? value : value.length
  }
  if (!NAMES.has(name)) return undefined
  if (!Predicate.isObject(value)) return isName(value) ? value : undefined
  return safeArguments({ primary: value["primary"], secondary: value["secondary"] })
}

/** Keeps flags, numbers, times, cursors and names. Of a list it keeps the length, and of JSON nothing. */
const safeArguments = (args: Arguments): JsonObject =>
  Object.fromEntries(
    Object.entries(Struct.omit(args, ["result"]))
      .flatMap(([name, value]) => {
        const safe = safeValue(name, value)
        return safe === undefined ? [] : [[name, safe] as const]
      })
      .slice(0, MAX_ARGUMENTS),
  )

/** The kind of resource that an operation's `id` identifies, by the end of the operation's name. */
const KINDS = Object.entries({
  network: /(Network|Recheck)$/,
  monitor: /(Monitor|Backfill)$/,
  sink: /Sink$/,
  list: /List$/,
  route: /Route$/,
  silence: /Silence$/,
  watch: /Watch$/,
})

const OTHER_KINDS = Object.entries({ deadLetter: /DeadLetter$/, actionDelivery: /ActionDelivery$/, server: /Server$/ })

const subjectOf = (operation: string, args: Arguments): Pick<AuditRequest, "kind" | "resource"> => {
  const id = args["id"] ?? args["address"]
  const kindAmong = (kinds: typeof KINDS) => kinds.find(([, pattern]) => pattern.test(operation))?.[0]
  const kind = kindAmong(KINDS)
  if (kind !== undefined) return { kind, resource: isResourceId(id) ? id : null }
  const other = kindAmong(OTHER_KINDS)
  if (other !== undefined) return { kind: other, resource: isName(id) ? id : null }
  const selected = ["match", "network", "sink", "monitor", "action"].find((name) => isName(args[name]))
  return selected === undefined ? { kind: null, resource: null } : { kind: selected, resource: String(args[selected]) }
}

/** Describes a call. Of a definition in `input` it takes only the id, because nothing has checked or masked it yet. */
export const makeRequest = (time: number, actor: string, operation: string, given: Arguments): AuditRequest => {
  const { input, ...others } = given
  const args = Predicate.isObject(input)
    ? { ...others, id: input["id"], validateOnly: input["validateOnly"] || undefined }
    : others
  return {
    id: crypto.randomUUID(),
    time,
    actor: oneLine(actor, MAX_ACTOR),
    operation,
    ...subjectOf(operation, args),
    arguments: safeArguments(args),
  }
}

/** How a request ended. */
export interface Ending {
  readonly outcome: AuditOutcome
  readonly code?: string
  readonly before?: Json
  readonly after?: Json
}

export const rowOf = ({ arguments: args, ...request }: AuditRequest, ending: Ending): AuditRow => ({
  ...request,
  details: JSON.stringify({ arguments: args, before: ending.before ?? null, after: ending.after ?? null }),
  outcome: ending.outcome,
  code: ending.code ?? null,
  noEffect: ending.outcome === "REFUSED" || args["validateOnly"] === true || args["dryRun"] === true,
})
