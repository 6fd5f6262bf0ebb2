import { Effect, Option, Record, Schema, Struct } from "effect"
import type { Clue, Refresh, SourceError } from "../../../../core/plugin/index.ts"
import { headersOrNull } from "../reading/gaps.ts"
import { unavailable } from "../rpc/errors.ts"
import type { Nodes } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { Access } from "./access-controllers.ts"
import { type Contract, neededCodeOf } from "./contract.ts"
import type { Control } from "./control.ts"
import { KnownGrants, mergeGrants, withReported } from "./grants.ts"
import type { Lowered } from "./holdings/rule.ts"
import type { Token } from "./holdings/tokens.ts"
import type { KnownRoles } from "./roles.ts"
import { NOTHING_REMEMBERED, type Remembered } from "./settings/settings.ts"

/* What one inspection for a watch tells the next. */

const Addresses = Schema.Array(Schema.String)

const RememberedSettings = Schema.Struct({
  traffic: Schema.Record(Schema.String, Schema.Finite),
  administrators: Addresses,
  members: Addresses,
  restricted: Schema.Array(Schema.String),
})

/** Leaves out of a contract's settings what each inspection reads anew. */
const toRemembered = (settings: Remembered): typeof RememberedSettings.Type =>
  Struct.pick(settings, ["traffic", "administrators", "members", "restricted"])

/** The `coveredFrom` of a watch whose past must be searched again. It stays so until that search has succeeded. */
export const UNDECIDED = "undecided"

/** What an inspection stores. */
const StoredMemory = Schema.Struct({
  /** The heads of the inspections that a reorg could still undo, newest first. */
  heads: Schema.Array(Schema.Struct({ number: Schema.Finite, hash: Schema.String })),
  /** The last block whose transfers need no further search. */
  searchedTo: Schema.Finite,
  /** The block after which the watch answers for losses. */
  coveredFrom: Schema.Union([Schema.Finite, Schema.Literal(UNDECIDED)]),
  /** What the address was recognised as. */
  kinds: Schema.Array(Schema.String),
  /** The tokens for which there was no capacity. */
  surplus: Schema.Array(Schema.Struct({ address: Schema.String, symbol: Schema.NullOr(Schema.String) })),
  /** Why each token that waits for capacity to page may do so. */
  lowered: Schema.Record(Schema.String, Schema.Literals(["used", "held"])),
  /** Whether an inspection has ever met more tokens than it could check or remember. */
  hasSkippedTokens: Schema.Boolean,
  /** The watched tokens as they first described themselves, so that none can move its own limit of dust. */
  tokens: Schema.Array(
    Schema.Struct({
      address: Schema.String,
      symbol: Schema.NullOr(Schema.String),
      decimals: Schema.NullOr(Schema.Finite),
      totalSupply: Schema.NullOr(Schema.String),
      foundAt: Schema.optionalKey(Schema.Finite),
      emptyAt: Schema.optionalKey(Schema.Finite),
      warnsOnly: Schema.Boolean,
      isUnverified: Schema.Boolean,
    }),
  ),
  /** What the contract's past has shown about its settings: see `Remembered`. */
  settings: RememberedSettings,
  /** The same for its unfamiliar controllers, by address. */
  controllerSettings: Schema.Record(Schema.String, RememberedSettings),
  /** The accounts that may become contracts. */
  undeployed: Addresses,
  /** The access controllers of the address and of its controllers, by address. */
  access: Schema.Record(Schema.String, Access),
  /** The controllers of the first inspection. */
  named: Addresses,
  /** The grants of roles. */
  grants: KnownGrants,
  /** The address and its controllers, except those whose holders of roles were never listed. */
  withRoles: Addresses,
  /** Whether an inspection had all the answers of the ABI services. */
  hadServices: Schema.Boolean,
  /** The checksums of the reads that reverted. See `Reverts`. */
  reverted: Schema.Array(Schema.String),
  /** The contracts whose code the address needs or lately needed. `goneAt` is in ms since 1970, and `foundAt` is a block. */
  code: Schema.Array(
    Schema.Struct({ address: Schema.String, foundAt: Schema.Finite, goneAt: Schema.NullOr(Schema.Finite) }),
  ),
})
type StoredMemory = typeof StoredMemory.Type

/** A memory as it is read, whichever release has stored it. */
export interface Memory extends StoredMemory {
  /** False if `kinds` is empty only because they were not recorded. */
  readonly knowsKinds: boolean
  /** False if `undeployed` is empty only because no inspection has looked for such accounts. */
  readonly knowsUndeployed: boolean
}

/** Checks the parts that `readMemory` looks into before it decodes the whole. */
const isMemoryLike = Schema.is(
  Schema.Struct({
    tokens: Schema.Array(Schema.JsonObject),
    settings: Schema.optionalKey(Schema.JsonObject),
  }),
)

/**
 * Converts a stored memory to today's shape. Null if it is none, or cannot be read.
 *
 * - 0.5.0 stored no `coveredFrom`, `kinds`, `surplus`, `settings` or `isUnverified`. It judged the past by other rules.
 * - Releases up to 0.6.0 stored no `undeployed` or `access`, and of the settings no `members` or `restricted`.
 * - Releases up to 0.7.0 stored no `lowered`, `hasSkippedTokens` or `grants`.
 * - Releases up to 0.8.0 stored no `controllerSettings`.
 * - Releases up to 0.13.0 left out `settings` if a contract had none.
 */
export const readMemory = (stored: unknown): Memory | null => {
  if (!isMemoryLike(stored)) return null
  const completed = {
    coveredFrom: UNDECIDED,
    kinds: [],
    surplus: [],
    undeployed: [],
    access: {},
    lowered: {},
    hasSkippedTokens: false,
    grants: {},
    controllerSettings: {},
    ...stored,
    tokens: stored.tokens.map((token) => ({ isUnverified: false, ...token })),
    settings: { ...NOTHING_REMEMBERED, ...stored.settings },
  }
  const memory = Option.getOrNull(Schema.decodeUnknownOption(StoredMemory)(completed))
  return memory && { ...memory, knowsKinds: "kinds" in stored, knowsUndeployed: "undeployed" in stored }
}

export interface Earlier {
  readonly memory: Memory
  readonly clues: ReadonlyArray<Clue>
  readonly roles: KnownRoles
  /** The head of the first inspection whose block has left the chain. */
  readonly undoneFrom?: number
}

const KEPT_HEADS = 8
const MAX_WITH_ROLES = 50
const MAX_REVERTED = 2000
const DEEPEST_FORK = 1024
const KEEPS_CODE_MS = 7 * 86_400_000

/** Reads the memory of the last inspection, without what a reorg has undone. Gives null for a first inspection. */
export const recall = Effect.fnUntraced(function* (
  nodes: Nodes,
  head: Header,
  refresh: Refresh | undefined,
): Effect.fn.Return<Earlier | null, SourceError> {
  const memory = refresh === undefined ? null : readMemory(refresh.memory)
  if (memory === null) return null
  const asked = memory.heads.map(({ number }) => number).filter((number) => number <= head.number)
  const found = yield* Effect.catchTag(
    nodes.use((node) => headersOrNull(node, asked)),
    "RpcFailure",
    unavailable,
  )
  const undone = memory.heads.filter(({ number, hash }) => (found[asked.indexOf(number)]?.hash ?? hash) !== hash)
  const heads = memory.heads.filter((one) => !undone.includes(one) && one.number > head.number - DEEPEST_FORK)
  const { clues, changes } = refresh!
  const grants = withReported(memory.grants, changes)
  const roles = { grants, controllers: [...memory.withRoles, ...memory.named] }
  if (undone.length === 0) return { memory: { ...memory, heads, grants }, clues, roles }
  const undoneFrom = Math.min(...undone.map(({ number }) => number))
  const searchedTo = Math.max(-1, Math.min(memory.searchedTo, undoneFrom - DEEPEST_FORK))
  const code = memory.code.filter(({ foundAt }) => foundAt < undoneFrom)
  return { memory: { ...memory, heads, searchedTo, code, grants }, clues, roles, undoneFrom }
})

/**
 * Returns the block after which a watch answers for the losses of an address. While that is undecided, it is the
 * end of the last search, so that nothing earlier is reported.
 */
export const coverageStart = (memory: Memory | undefined, since: number | undefined, head: Header): number => {
  const searchedTo = memory !== undefined && memory.searchedTo >= 0 ? memory.searchedTo : undefined
  const decided = memory?.coveredFrom === UNDECIDED ? undefined : memory?.coveredFrom
  return Math.min(decided ?? searchedTo ?? since ?? Infinity, head.number)
}

/** What one inspection found out about an address, from which its `Memory` is made. */
interface InspectionFacts {
  readonly coveredFrom: number
  readonly own: Contract
  readonly control: Control
  readonly undeployed: ReadonlyArray<string>
  readonly access: Memory["access"]
  readonly settings: Remembered | undefined
  readonly controllerSettings: Readonly<Record<string, Remembered>>
  readonly holdings: {
    readonly tokens: ReadonlyArray<Token>
    readonly surplus?: Memory["surplus"]
    readonly lowered?: ReadonlyArray<Lowered>
    readonly hasSkippedTokens?: boolean
    readonly isUnsearched?: boolean
  }
  readonly reverted: ReadonlySet<string>
  readonly haveServicesFailed: boolean
}

/** Whether an inspection may lack something that an earlier one found. A request that has always failed does not count. */
export const isPartial = (before: Memory | undefined, { control, haveServicesFailed }: InspectionFacts): boolean =>
  control.isCut || (haveServicesFailed && before?.hadServices === true)

export const remember = (
  before: Memory | undefined,
  found: InspectionFacts,
  { number, hash }: Header,
  now: number,
): StoredMemory => {
  const { own, holdings } = found
  const { controllers } = found.control
  const needed = neededCodeOf(own)
  const former = (before?.code ?? [])
    .filter(({ address }) => !needed.includes(address))
    .map((one) => ({ ...one, goneAt: one.goneAt ?? now }))
  const foundAt = (code: string) => before?.code.find(({ address }) => address === code)?.foundAt ?? number
  const withRoles = [own, ...controllers].filter(
    ({ address, facts }) => !facts.hidesRoles || before?.withRoles.includes(address),
  )
  return {
    heads: [{ number, hash }, ...(before?.heads ?? [])].slice(0, KEPT_HEADS),
    searchedTo: holdings.isUnsearched ? (before?.searchedTo ?? -1) : number,
    coveredFrom: before?.coveredFrom === UNDECIDED && holdings.isUnsearched ? UNDECIDED : found.coveredFrom,
    kinds: own.facts.kinds,
    surplus: holdings.surplus ?? [],
    lowered: Object.fromEntries((holdings.lowered ?? []).map(({ address, claim }) => [address, claim])),
    hasSkippedTokens: holdings.hasSkippedTokens === true,
    tokens: holdings.tokens.map((token) => ({
      address: token.address,
      symbol: token.symbol,
      decimals: token.decimals,
      totalSupply: token.totalSupply?.toString() ?? null,
      ...(token.foundAt !== undefined && { foundAt: token.foundAt }),
      ...(token.emptyAt !== undefined && { emptyAt: token.emptyAt }),
      warnsOnly: token.warnsOnly === true,
      isUnverified: token.isUnverified === true,
    })),
    undeployed: found.undeployed,
    settings: toRemembered(found.settings ?? before?.settings ?? NOTHING_REMEMBERED),
    controllerSettings: {
      ...(isPartial(before, found) && before?.controllerSettings),
      ...Record.map(found.controllerSettings, toRemembered),
    },
    access: { ...(isPartial(before, found) && before?.access), ...found.access },
    named: before?.named ?? controllers.map(({ address }) => address),
    grants: mergeGrants(
      [own, ...controllers].map(({ facts }) => facts.grants),
      before?.grants,
    ),
    withRoles: [
      ...new Set([...withRoles.map(({ address }) => address), ...((found.control.isCut && before?.withRoles) || [])]),
    ].slice(0, MAX_WITH_ROLES),
    hadServices: !found.haveServicesFailed || before?.hadServices === true,
    reverted: [...found.reverted].slice(0, MAX_REVERTED),
    code: [
      ...needed.map((address) => ({ address, foundAt: foundAt(address), goneAt: null })),
      ...former.filter(({ goneAt }) => now - goneAt < KEEPS_CODE_MS || isPartial(before, found)),
    ],
  }
}
