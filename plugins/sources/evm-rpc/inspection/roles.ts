/*
 * Finds who holds a contract's roles. Most contracts cannot list their holders, and only answer whether one address has
 * one role. So we collect candidates, and ask the contract about each.
 *
 * The candidates come from the contract's own lists if it has any, from its logs of grants, and from the last inspection.
 * For example, the logs show that 3 addresses were made admins, and `hasRole` confirms 2. Those 2 are the members. The
 * third is remembered as a former holder, and is checked again next time.
 *
 * A node may have pruned old logs, and the work for one contract has limits (`MAX`). If either may hide a holder, the
 * result says so in `hidesRoles` or `hidesMembers`, so that the watch does not claim more than it has seen.
 */
import { Effect, Result } from "effect"
import type { Hex } from "viem"
import { decodeEventLog, parseAbi, toEventSelector, toHex } from "viem/utils"
import { type FieldValue, harmless, shortHex, type SourceError } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { ALL_ROLES, standardsOf } from "../standards/index.ts"
import { type Grant, type Roles, unpadded } from "../standards/standard.ts"
import type { Log } from "../wire/logs.ts"
import { withRoleName } from "../wording/roles.ts"
import { type AbiEntry, roleGettersIn } from "./abi.ts"
import { distinctGrants, grantSignatureOf, grantsIn, grantsKey, type KnownGrants } from "./grants.ts"
import { mayHaveFunction, type Route } from "./proxies.ts"
import { askEach, isSet, questionOf, type Reader, view } from "../reading/questions.ts"

/** The limits for one contract. Followed roles come first within each, and then the roles with the fewest holders. */
const MAX = {
  /** The grants that are checked. Hundreds of checks share one call. */
  checked: 1000,
  /** The holders that are kept. */
  held: 200,
  /** The former holders that are checked again. */
  former: 50,
  /** The holders of one role that are read from the contract's own list. */
  listed: 50,
  /** The getters that are asked for the id of a role. */
  names: 32,
}

const MAX_LABEL_LENGTH = 40

export interface Member {
  readonly id: string
  /** The name of the role. */
  readonly role: string
  readonly holder: string
  readonly isFollowed: boolean
}

/** Who holds a contract's roles. */
export interface RoleHolders {
  readonly members: ReadonlyArray<Member>
  /** Whether some holders of its followed roles may not have been found. */
  readonly hidesRoles: boolean
  /** Whether some holders of any role may not have been found. */
  readonly hidesMembers: boolean
  readonly grants: KnownGrants
}

/** What a watch knew of roles before an inspection. */
export interface KnownRoles {
  readonly grants: KnownGrants
  /** Earlier controllers. Their grants may not be known, so each is checked for every followed role. */
  readonly controllers: ReadonlyArray<string>
}

interface Subject {
  readonly address: string
  readonly route: Route
  readonly kinds: ReadonlyArray<string>
  readonly abi: ReadonlyArray<AbiEntry>
}

/** Returns the id of a role without the contract for which it holds. */
const unscoped = (id: string): string => id.split("@")[0]!

const checkOf = (roles: Roles, [id, holder]: Grant) => roles.check(holder, ...id.split("@"))

/** Decodes the logs that have one of an event's forms, with the arguments in their order. */
const decoded = (logs: ReadonlyArray<Log>, forms: ReadonlyArray<string>) =>
  parseAbi(forms.map((form): string => `event ${form}`)).flatMap((event) => {
    if (event.type !== "event") return []
    const topic = toEventSelector(event)
    const count = event.inputs.filter(({ indexed }) => indexed).length + 1
    return logs.flatMap(({ block, topics, data }) => {
      if (topics[0] !== topic || topics.length !== count) return []
      const read = Result.try(() => decodeEventLog({ abi: [event], topics: topics as [Hex], data: data as Hex }).args)
      const named = Result.getOrNull(read) as Record<string, unknown> | null
      return named === null ? [] : [{ block, args: event.inputs.map(({ name }) => named[name!]) }]
    })
  })

/** Reads the logged grants, the newest first. If a node refuses all, as for a long allowlist, it is asked for those of `needed`, and then for recent ones. */
const readLogged = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
  roles: Roles,
  needed: ReadonlyArray<string>,
) {
  const labelled = roles.labelled === undefined ? [] : [roles.labelled]
  const events = [roles.granted[0]!, ...labelled].map((form) => toEventSelector(form))
  const all = yield* reader.allLogs(address, [events])
  const sinceStart =
    all === null && roles.grantsIn === undefined && needed.length > 0
      ? yield* reader.allLogs(address, [events, needed.map((role) => toHex(BigInt(role), { size: 32 }))])
      : all
  const logs = sinceStart ?? (yield* reader.recentLogs(address, [events]))
  const logged = decoded(logs, roles.granted).flatMap(({ block, args }) =>
    grantsIn(roles, args).map((grant) => ({ block, grant })),
  )
  const labels = decoded(logs, labelled).map(
    ({ args: [id, label] }) => [String(id), `${harmless(String(label), MAX_LABEL_LENGTH)} (role ${id})`] as const,
  )
  const isInitial = ({ block, grant: [role] }: (typeof logged)[number]) =>
    block === logged[0]!.block && (roles.initial?.includes(unscoped(role)) ?? true)
  const grants = logged.map(({ grant }) => grant).toReversed()
  return { grants, labels, hasAllRoles: all !== null, hasStart: sinceStart !== null && logged.some(isInitial) }
})

/** Reads the holders of some roles from a contract's own lists. Returns null if it has none. */
const readListed = Effect.fnUntraced(function* (
  reader: Reader,
  { address, route }: Subject,
  { list }: Roles,
  ids: ReadonlyArray<string>,
) {
  if (list === undefined || !mayHaveFunction(route, list.count(ids[0]!).signature)) return null
  const counts = yield* askEach(reader, ids, (id) => questionOf(address, list.count(id)))
  if (counts.includes(null)) return null
  const places = ids.flatMap((id, i) =>
    Array.from({ length: Math.min(Number(counts[i]), MAX.listed) }, (_, index) => [id, index] as const),
  )
  const holders = yield* askEach(reader, places, (place) => questionOf(address, list.at(...place)))
  return {
    grants: places.map(([id], i): Grant => [id, unpadded(String(holders[i]))]),
    cutRoles: ids.filter((_, i) => Number(counts[i]) > MAX.listed),
  }
})

/** Reads the ids of the roles that a contract's ABI names. An id need not be the hash of its name. */
const readNames = Effect.fnUntraced(function* (reader: Reader, { address, abi }: Subject) {
  const names = roleGettersIn(abi).slice(0, MAX.names)
  const ids = yield* askEach(reader, names, (name) => view(address, `${name}()`, "bytes32"))
  return new Map(ids.flatMap((id, i) => (typeof id === "string" ? [[id, names[i]!] as const] : [])))
})

const nameOf = (scoped: string, names: ReadonlyMap<string, string>): string => {
  const [id = "", contract] = scoped.split("@")
  const short = names.get(id) ?? `role ${id.startsWith("0x") ? shortHex(id) : id}`
  const name = withRoleName({ name: "role", value: id, short, isOpaque: true }).short
  return contract === undefined ? name : `${name} on ${shortHex(evmAddress.format(contract))}`
}

/** Whether the answer to a check confirms a holder. */
const confirms = (answer: FieldValue, holder: string): boolean =>
  typeof answer === "string" ? answer === holder : Number(answer) !== 0

const holdersOf = Effect.fnUntraced(function* (
  reader: Reader,
  subject: Subject,
  roles: Roles,
  known: KnownRoles | undefined,
): Effect.fn.Return<RoleHolders, SourceError> {
  const { address } = subject
  const key = grantsKey(address, roles)
  const before = known?.grants[key] ?? { held: [], former: [] }
  const needed = [
    ...roles.followed.keys(),
    ...standardsOf(subject).flatMap(({ control }) => control?.powerlessRoles ?? []),
  ]
  const isFollowed = ([id]: Grant) => roles.followed.has(unscoped(id))
  const byImportance = (grants: ReadonlyArray<Grant>) =>
    [...Map.groupBy(grants, ([id]) => id).values()]
      .toSorted((a, b) => Number(isFollowed(b[0]!)) - Number(isFollowed(a[0]!)) || a.length - b.length)
      .flat()

  const names = yield* readNames(reader, subject)
  const listed = yield* readListed(reader, subject, roles, [...new Set([...needed, ...names.keys()])])
  const logged = yield* readLogged(reader, address, roles, listed === null ? needed : [])
  for (const [id, label] of logged.labels) names.set(id, label)
  const found = [...(listed?.grants ?? []), ...logged.grants]
  const guessed = (known?.controllers ?? []).flatMap((holder) => needed.map((id): Grant => [id, holder.toLowerCase()]))
  const candidates = byImportance(distinctGrants([...before.held, ...found, ...before.former, ...guessed]))
  // A contract can log what is no address, or a role that does not fit its type. A guess lacks the contract of its role.
  const checks = candidates.slice(0, MAX.checked).flatMap((grant) => {
    const question = Result.getOrNull(Result.try(() => questionOf(address, checkOf(roles, grant))))
    return question !== null && isSet(grant[1]) ? [{ grant, question }] : []
  })
  const answers = yield* askEach(reader, checks, ({ question }) => question)

  const [wasHeld, wasFormer, wasFound] = [before.held, before.former, found].map(
    (grants) => new Set(grants.map(String)),
  )
  const { held = [], former = [] } = Object.groupBy(
    checks.map(({ grant }) => grant),
    (grant, i) => {
      const answer = answers[i] ?? null
      const text = String(grant)
      if (answer === null ? wasHeld!.has(text) : confirms(answer, grant[1])) return "held"
      return answer === null || [wasHeld, wasFormer, wasFound].some((all) => all!.has(text)) ? "former" : "never"
    },
  )
  const kept = byImportance(held).slice(0, MAX.held)
  const leftOut = [...candidates.slice(MAX.checked), ...byImportance(held).slice(MAX.held)]
  // A holder without a log shows that the node has pruned, so others may be missing too.
  const unlogged = held.filter((grant) => !wasFound!.has(String(grant)))
  const isInDoubt = answers.includes(null)
  const lacksFollowed =
    listed?.cutRoles.some((id) => roles.followed.has(id)) ?? (!logged.hasStart || unlogged.some(isFollowed))
  // Sentences name controllers and cancellers in the order of their grants.
  const oldestFirst = [...(listed?.grants ?? []), ...logged.grants.toReversed()].map(String)
  const places = new Map(
    kept.map((grant) => [
      grant,
      needed.includes(grant[0]) || isFollowed(grant) ? oldestFirst.indexOf(String(grant)) : oldestFirst.length,
    ]),
  )
  const ordered = kept.toSorted((a, b) => places.get(a)! - places.get(b)!)
  return {
    members: ordered.map(([id, holder]) => ({
      id,
      holder,
      role: roles.followed.get(unscoped(id)) ?? nameOf(id, names),
      isFollowed: isFollowed([id, holder]),
    })),
    hidesRoles: roles.followed.size > 0 && (isInDoubt || lacksFollowed || leftOut.some(isFollowed)),
    hidesMembers: isInDoubt || !logged.hasAllRoles || !logged.hasStart || unlogged.length + leftOut.length > 0,
    grants: { [key]: { held: kept, former: former.slice(0, MAX.former) } },
  }
})

/** Finds who holds a contract's roles now. A known holder stays until the standard's check denies it. */
export const findRoleHolders = Effect.fnUntraced(function* (
  reader: Reader,
  subject: Subject,
  known: KnownRoles | undefined,
): Effect.fn.Return<RoleHolders, SourceError> {
  // A contract whose probes fail is not recognised, but its roles last as long as its code has their check.
  // Of two standards with the same event, the later one is the more general.
  const remembered = ALL_ROLES.toReversed().filter((roles) => {
    const [grant] = known?.grants[grantsKey(subject.address, roles)]?.held ?? []
    return grant !== undefined && mayHaveFunction(subject.route, checkOf(roles, grant).signature)
  })
  const declared = Map.groupBy(
    [...standardsOf(subject).flatMap(({ roles = [] }) => roles), ...remembered],
    grantSignatureOf,
  )
  const all = yield* Effect.forEach(declared.values(), ([roles]) => holdersOf(reader, subject, roles!, known))
  return {
    members: all.flatMap(({ members }) => members),
    hidesRoles: all.some(({ hidesRoles }) => hidesRoles),
    hidesMembers: all.some(({ hidesMembers }) => hidesMembers),
    grants: Object.assign({}, ...all.map(({ grants }) => grants)),
  }
})
