import { Effect } from "effect"
import { keccak256, stringToBytes, toEventSelector, toHex } from "viem/utils"
import type { FieldValue, SourceError } from "../../../../core/plugin/index.ts"
import { holdsHash } from "../wire/code.ts"
import { ADMIN_SLOTS, hasFunction, type Route } from "./proxies.ts"
import { inSlot, isSet, type Question, type Reader, view } from "./reader.ts"
import type { Recognised } from "./recognise.ts"

/* Finds who has power over one contract. */

/** The getters that return an address with power over a contract, each with the name of that role. */
export const HOLDERS = {
  owner: "owner",
  admin: "admin",
  getAdmin: "admin",
  proxyOwner: "proxy owner",
  authority: "authority",
  governance: "governance",
  governor: "governor",
  gov: "governance",
  timelock: "timelock",
  guardian: "guardian",
  masterMinter: "master minter",
  kernel: "kernel",
} as const
export type Holder = keyof typeof HOLDERS

/** The arguments that list the first modules of a Safe. A new one always comes first. */
export const MODULES_PAGE = [toHex(1, { size: 20 }), 50] as const

export const GUARD_SLOT = keccak256(stringToBytes("guard_manager.guard.address"))

const questionsTo = (address: string) => ({
  ...(Object.fromEntries(Object.keys(HOLDERS).map((name) => [name, view(address, `${name}()`, "address")])) as Record<
    Holder,
    Question
  >),
  getOwners: view(address, "getOwners()", "address[]"),
  getThreshold: view(address, "getThreshold()", "uint256"),
  required: view(address, "required()", "uint256"),
  getModulesPaginated: view(address, "getModulesPaginated(address,uint256)", "address[]", MODULES_PAGE),
  getModules: view(address, "getModules()", "address[]"),
  getMinDelay: view(address, "getMinDelay()", "uint256"),
  delay: view(address, "delay()", "uint256"),
  facets: view(address, "facets()", "(address facet, bytes4[] selectors)[]"),
})
export type Getter = keyof ReturnType<typeof questionsTo>

export interface Power {
  /** The name of the role, such as `owner`. */
  readonly role: string
  readonly holder: string
}

export interface Powers {
  /** The getters that gave a value. */
  readonly answers: Readonly<Partial<Record<Getter, FieldValue>>>
  readonly powers: ReadonlyArray<Power>
  /** The owners of a multisig, none of whom need have power alone. */
  readonly signers: ReadonlyArray<string>
  /** Whether some holders of its admin roles may not have been found. */
  readonly hidesRoles: boolean
}

const ADMIN_ROLE = toHex(0, { size: 32 })
const ROLES = new Map<string, string>([
  [ADMIN_ROLE, "role admin"],
  [keccak256(stringToBytes("TIMELOCK_ADMIN_ROLE")), "role admin"],
  [keccak256(stringToBytes("ADMIN_ROLE")), "admin"],
  [keccak256(stringToBytes("PROPOSER_ROLE")), "proposer"],
  [keccak256(stringToBytes("UPGRADER_ROLE")), "upgrader"],
])

/** The most grants of roles that are checked for one contract. */
const MAX_GRANTS = 50

const askEach = <A>(reader: Reader, items: ReadonlyArray<A>, question: (item: A) => Question) =>
  Effect.map(reader.ask(Object.fromEntries(items.map((item, i) => [i, question(item)]))), (found) =>
    Object.values(found),
  )

/** Finds the addresses that may have one of `ROLES`, in the contract's own lists or else in its logs. */
const grantsOf = Effect.fnUntraced(function* (reader: Reader, address: string, isManager: boolean) {
  const roles = [...ROLES.keys()]
  const counts = yield* askEach(reader, roles, (role) =>
    view(address, "getRoleMemberCount(bytes32)", "uint256", [role]),
  )
  if (counts.includes(null)) {
    const granted = toEventSelector(
      isManager ? "RoleGranted(uint64,address,uint32,uint48,bool)" : "RoleGranted(bytes32,address,address)",
    )
    const logs = (yield* reader.allLogs(address, [[granted], isManager ? [ADMIN_ROLE] : roles])) ?? []
    return logs.flatMap(({ topics: [, role = "", holder] }) =>
      ROLES.has(role) && holder !== undefined ? [{ role, holder: `0x${holder.slice(-40).toLowerCase()}` }] : [],
    )
  }
  const places = roles.flatMap((role, i) =>
    Array.from({ length: Math.min(Number(counts[i]), MAX_GRANTS + 1) }, (_, at) => [role, at] as const),
  )
  const members = yield* askEach(reader, places, (place) =>
    view(address, "getRoleMember(bytes32,uint256)", "address", place),
  )
  return members.flatMap((holder, i) => (isSet(holder) ? [{ role: places[i]![0], holder }] : []))
})

const roleHolders = Effect.fnUntraced(function* (reader: Reader, address: string, isManager: boolean) {
  const all: ReadonlyArray<Power> = yield* grantsOf(reader, address, isManager)
  const grants = all.slice(-MAX_GRANTS)
  const held = yield* askEach(reader, grants, ({ role, holder }) =>
    isManager
      ? view(address, "hasRole(uint64,address)", "bool", [0n, holder])
      : view(address, "hasRole(bytes32,address)", "bool", [role, holder]),
  )
  return {
    holders: grants.filter((_, i) => held[i] === true).map(({ role, holder }) => ({ role: ROLES.get(role)!, holder })),
    hidesRoles: all.length === 0 || all.length > MAX_GRANTS,
  }
})

const addressesOf = (value: FieldValue | undefined): ReadonlyArray<string> => [value].flat().filter(isSet)

/** Returns the storage slot in which a contract's proxies may keep their admin. */
export const adminSlotOf = ({ proxies }: Pick<Route, "proxies">): string | undefined => {
  const kinds = new Set(proxies.map(({ kind }) => kind))
  if (kinds.has("zeppelinos")) return ADMIN_SLOTS.zeppelinos
  return kinds.has("eip-1967") || kinds.has("beacon") ? ADMIN_SLOTS["eip-1967"] : undefined
}

export const powersOver = Effect.fnUntraced(function* (
  reader: Reader,
  address: string,
  route: Route,
  { kinds, answersEverything }: Recognised,
): Effect.fn.Return<Powers, SourceError> {
  const code = route.codes.get(address)!
  if (code.length === 0) return { answers: {}, powers: [], signers: [], hidesRoles: false }
  const adminSlot = adminSlotOf(route)
  const questions = Object.entries(questionsTo(address)).filter(
    ([, { request }]) =>
      !answersEverything || route.codes.values().some((one) => holdsHash(one, request.data.slice(0, 10))),
  )
  if (adminSlot !== undefined) questions.push(["proxyAdmin", inSlot(address, adminSlot)])
  if (kinds.includes("safe")) questions.push(["guard", inSlot(address, GUARD_SLOT)])
  const { proxyAdmin, guard, ...found } = yield* reader.ask(Object.fromEntries(questions))
  const answers: Powers["answers"] = Object.fromEntries(
    // A proxy's own getter only repeats its slot.
    Object.entries(found).filter(
      ([name, value]) => value !== null && !(value === proxyAdmin && hasFunction(code, `${name}()`)),
    ),
  )
  const { holders, hidesRoles } =
    kinds.includes("access-control") || kinds.includes("access-manager")
      ? yield* roleHolders(reader, address, kinds.includes("access-manager"))
      : { holders: [], hidesRoles: false }
  const held = (role: string, value: FieldValue | undefined) => addressesOf(value).map((holder) => ({ role, holder }))
  const powers = [
    ...held("proxy admin", proxyAdmin),
    ...route.proxies.flatMap(({ beacon, pointer }) =>
      pointer !== undefined && "manager" in pointer ? held("address manager", pointer.manager) : held("beacon", beacon),
    ),
    ...Object.entries(HOLDERS).flatMap(([name, role]) => held(role, answers[name as Holder])),
    ...holders,
    ...held("module", answers.getModulesPaginated ?? answers.getModules),
    ...held("guard", guard),
  ]
  return { answers, powers, signers: addressesOf(answers.getOwners), hidesRoles }
})
