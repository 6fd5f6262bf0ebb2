import { Effect, Predicate } from "effect"
import type { FieldValue, SourceError } from "../../../../core/plugin/index.ts"
import { HOLDERS, PENDING_HOLDERS } from "../standards/holders.ts"
import { changesOf, standardsOf } from "../standards/index.ts"
import { MODULES, safe } from "../standards/safe.ts"
import { type Answers, type Getter, getter, rare, roleNamed } from "../standards/standard.ts"
import { timelock } from "../standards/timelock.ts"
import type { AbiEntry } from "./abi.ts"
import { ADMIN_SLOTS, hasFunction, type Route, worthAsking } from "./proxies.ts"
import { inSlot, isSet, type Question, questionOf, type Reader } from "../reading/questions.ts"
import type { Recognised } from "./recognise.ts"
import type { RoleHolders } from "./roles.ts"

/* Finds who has power over one contract. */

/** The getters of control that every contract is asked, besides those that its standards declare. */
const GETTERS = [
  ...Object.entries(HOLDERS).map(([name, { onlyWith }]) => ({ ...getter(`${name}()`, "address"), onlyWith })),
  ...Object.keys(PENDING_HOLDERS).map((name) => rare(getter(`${name}()`, "address"))),
  safe.probes.getOwners,
  safe.probes.getThreshold,
  getter("required()", "uint256"),
  ...MODULES,
  timelock.probes.getMinDelay,
  getter("facets()", "(address facet, bytes4[] selectors)[]"),
]

export interface Power {
  /** The name of the role, such as `owner`. */
  readonly role: string
  readonly holder: string
  /** Whether it is only the power to replace a proxy's code, which says nothing of whom that code obeys. */
  readonly isOverProxy?: true
}

export interface Powers {
  readonly answers: Answers
  readonly powers: ReadonlyArray<Power>
  /** The owners of a multisig, none of whom need have power alone. */
  readonly signers: ReadonlyArray<string>
  /**
   * The names of the values that it tells as a Safe does, although it is none, such as a Zodiac modifier's `modules`.
   */
  readonly safeLikeValues: ReadonlyArray<string>
}

/** Returns those who can cancel a call that waits at a contract, as far as its standard says who they are. */
export const cancellersOf = (
  facts: Recognised & Powers & RoleHolders & { readonly codes: ReadonlyArray<Buffer> },
): ReadonlyArray<string> => {
  const declared = standardsOf(facts).flatMap(({ queues = [] }) => queues.flatMap(({ canceller }) => canceller ?? []))
  const names = declared.find((canceller) => "roles" in canceller)?.roles
  const name = names?.find((one) => facts.codes.some((code) => hasFunction(code, `${one}()`))) ?? names?.[0]
  const role = name && roleNamed(name)
  return role === undefined || standardsOf(facts).every(({ roles }) => roles === undefined)
    ? declared.flatMap((canceller) => ("getter" in canceller ? addressesOf(facts.answers[canceller.getter]) : []))
    : facts.members.flatMap(({ id, holder }) => (id === role ? holder : []))
}

/** The most holders of one role that count as empowered. A role with more is an allowlist of users. */
export const MAX_MEMBERS = 12

/** Returns the holders of any of a contract's roles, those of the smallest roles first, and tells whether these are all. */
export const membersOf = ({ members, hidesMembers }: RoleHolders) => {
  const groups = [...Map.groupBy(members, ({ id }) => id).values()].toSorted((a, b) => a.length - b.length)
  const small = groups.filter(({ length }) => length <= MAX_MEMBERS)
  return {
    members: small.flat().map(({ holder }) => holder),
    isComplete: !hidesMembers && small.length === groups.length,
  }
}

const addressesOf = (value: FieldValue | undefined): ReadonlyArray<string> => [value].flat().filter(isSet)

/** Returns the first of a value's getters that a contract has answered, or else the last. */
export const getterAmong = (getters: ReadonlyArray<Getter>, answers: Answers): Getter =>
  getters.find(({ name }) => name in answers) ?? getters.at(-1)!

/** Returns the storage slot in which a contract's proxies may keep their admin. */
export const adminSlotOf = ({ proxies }: Pick<Route, "proxies">): string | undefined => {
  const kinds = new Set(proxies.map(({ kind }) => kind))
  if (kinds.has("zeppelinos")) return ADMIN_SLOTS.zeppelinos
  return kinds.has("eip-1967") || kinds.has("beacon") ? ADMIN_SLOTS["eip-1967"] : undefined
}

/** The bound below which an answer may be a number. Nobody can find the key or the salt of so small an address. */
const SMALL = 2n ** 96n

/**
 * Whether a holder's getter has returned a number or a flag. A small value alone is no proof, because 0xdead and system
 * contracts are small too, so the ABI decides. Without one, only `timelock()` is doubted: MetaMorpho's is 259,200 for
 * three days. Its setter then decides, or else any value but zero is a number.
 */
const isNumber = (name: string, value: FieldValue, { codes }: Route, abi: ReadonlyArray<AbiEntry>): boolean => {
  if (!(name in HOLDERS) || typeof value !== "string" || BigInt(value) >= SMALL) return false
  const outputs = abi.find(({ signature }) => signature === `${name}()`)?.json["outputs"]
  if (Array.isArray(outputs) && Predicate.hasProperty(outputs[0], "type"))
    return /^(?:u?int\d*|bool)$/.test(String(outputs[0].type))
  const isSetTo = (type: string) =>
    ["set", "update", "submit"].some((verb) =>
      codes.values().some((code) => hasFunction(code, `${verb}Timelock(${type})`)),
    )
  return name === "timelock" && !isSetTo("address") && (isSet(value) || isSetTo("uint256"))
}

export const powersOver = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
  route: Route,
  { kinds, answersEverything }: Recognised,
  abi: ReadonlyArray<AbiEntry>,
  { members }: RoleHolders,
): Effect.fn.Return<Powers, SourceError> {
  const code = route.codes.get(address)!
  if (code.length === 0) return { answers: {}, powers: [], signers: [], safeLikeValues: [] }
  const adminSlot = adminSlotOf(route)
  const values = changesOf({ kinds }).flatMap(({ value }) => value ?? [])
  const questions = [
    ...worthAsking(route, GETTERS),
    ...values.flatMap(({ from }) => (typeof from === "string" ? [] : from)),
  ]
    .filter(({ signature }) => !answersEverything || route.codes.values().some((part) => hasFunction(part, signature)))
    .map((asked): [string, Question] => [asked.name, questionOf(address, asked)])
  if (adminSlot !== undefined) questions.push(["proxyAdmin", inSlot(address, adminSlot)])
  for (const { from, role } of values)
    if (typeof from === "string" && role !== undefined) questions.push([from, inSlot(address, from)])
  const { proxyAdmin, ...found } = yield* reader.ask(Object.fromEntries(questions))
  const answers: Answers = Object.fromEntries(
    // A proxy's own getter only repeats its slot.
    Object.entries(found).filter(
      ([name, value]) =>
        value !== null &&
        !isNumber(name, value, route, abi) &&
        !(value === proxyAdmin && hasFunction(code, `${name}()`)),
    ),
  )
  const held = (role: string, value: FieldValue | undefined) => addressesOf(value).map((holder) => ({ role, holder }))
  const overProxy = [
    ...held("proxy admin", proxyAdmin),
    ...route.proxies.flatMap(({ beacon, pointer }) =>
      pointer !== undefined && "manager" in pointer ? held("address manager", pointer.manager) : held("beacon", beacon),
    ),
  ]
  const powers = [
    ...overProxy.map((power): Power => ({ ...power, isOverProxy: true })),
    ...Object.entries(HOLDERS).flatMap(([name, { role }]) => held(role, answers[name])),
    ...new Map(
      members.filter(({ isFollowed }) => isFollowed).map(({ role, holder }) => [role + holder, { role, holder }]),
    ).values(),
    ...held("module", answers.getModulesPaginated ?? answers.getModules),
    ...values.flatMap(({ from, role }) =>
      role === undefined ? [] : held(role, answers[typeof from === "string" ? from : getterAmong(from, answers).name]),
    ),
  ]
  const signers = addressesOf(answers.getOwners)
  const told = [
    ...(MODULES.some(({ name }) => name in answers) ? ["modules"] : []),
    ...(signers.length > 0 && "getThreshold" in answers ? ["threshold"] : []),
  ]
  return { answers, powers, signers, safeLikeValues: kinds.includes("safe") ? [] : told }
})
