/*
 * The grants of roles that a watch remembers. A node may prune the log of a grant at any time, so logs only ever add to
 * them. Some former grants are kept too, because a fork can undo a revocation, and a node that is behind denies a new grant.
 */
import { Schema } from "effect"
import { toEventSignature } from "viem/utils"
import { type JsonObject, oncePerObject } from "../../../../core/plugin/index.ts"
import { ALL_ROLES } from "../standards/index.ts"
import type { Grant, Roles } from "../standards/standard.ts"

const Grants = Schema.Array(Schema.Tuple([Schema.String, Schema.String]))

/** The known grants, by `grantsKey`. */
export const KnownGrants = Schema.Record(Schema.String, Schema.Struct({ held: Grants, former: Grants }))
export type KnownGrants = typeof KnownGrants.Type

/** The most keys that are remembered. That leaves room for former controllers, which may come back. */
const MAX_KEYS = 64

export const grantSignatureOf = oncePerObject(({ granted }: Roles) => toEventSignature(granted[0]!))

export const grantsKey = (contract: string, roles: Roles): string =>
  `${contract.toLowerCase()} ${grantSignatureOf(roles)}`

/** Reads the grants from the decoded arguments of an event. */
export const grantsIn = (roles: Roles, args: ReadonlyArray<unknown>): ReadonlyArray<Grant> => {
  const texts = args.map((value) => String(value).toLowerCase())
  return roles.grantsIn?.(texts) ?? [[texts[0]!, texts[1]!]]
}

export const distinctGrants = (grants: ReadonlyArray<Grant>): ReadonlyArray<Grant> => [
  ...new Map(grants.map((grant) => [grant.join(), grant])).values(),
]

const isLog = Schema.is(
  Schema.Struct({
    address: Schema.String,
    signature: Schema.String,
    args: Schema.Record(Schema.String, Schema.Unknown),
  }),
)

/** Adds the grants among the events that monitors have reported. */
export const withReported = (known: KnownGrants, events: ReadonlyArray<JsonObject> = []): KnownGrants => {
  const all = { ...known }
  const logs = events.flatMap((event) => (isLog(event) ? [event] : [])).toReversed()
  for (const roles of ALL_ROLES) {
    const own = logs.filter(({ signature }) => signature === grantSignatureOf(roles))
    for (const [key, same] of Map.groupBy(own, ({ address }) => grantsKey(address, roles))) {
      const { held = [], former = [] } = all[key] ?? {}
      const reported = same.flatMap(({ args }) => grantsIn(roles, Object.values(args)))
      all[key] = { held: distinctGrants([...held, ...reported]), former }
    }
  }
  return all
}

/** Returns what an inspection has found, and what was known of the contracts that it has not reached. */
export const mergeGrants = (found: ReadonlyArray<KnownGrants>, before: KnownGrants = {}): KnownGrants => {
  const fresh = new Map(found.flatMap((grants) => Object.entries(grants)))
  return Object.fromEntries([...fresh, ...Object.entries(before).filter(([key]) => !fresh.has(key))].slice(0, MAX_KEYS))
}
