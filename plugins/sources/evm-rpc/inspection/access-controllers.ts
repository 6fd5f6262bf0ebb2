/*
 * Finds the controllers that no getter names: the contracts that another one asks for permission.
 *
 * A stranger tries the contract's functions. What a refused call has touched is a possible controller if it is no token.
 * It is an access controller only if all of this holds too:
 * - The function is one of administration. A hook or an allowlist can refuse the acts of users.
 * - The call gets further when the candidate's owner or a role's holder sends it.
 * - The stranger gets as far once the candidate's code agrees to everything. An oracle with the same owner fails here.
 * A registry from which the call has read that controller's address can replace it, and so is one too.
 */
import { hash } from "node:crypto"
import { Clock, Effect, Schema } from "effect"
import { toFunctionSelector } from "viem/utils"
import { type Egress, firstFew, shortHex, type SourceError } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import type { Nodes } from "../rpc/nodes.ts"
import { HOLDERS } from "../standards/holders.ts"
import { hasTrait } from "../standards/index.ts"
import type { Contract, Examined } from "./contract.ts"
import type { ControlTimer } from "../reading/control-timer.ts"
import { membersOf } from "./powers.ts"
import { askEach, inSlot, isSet, type Reader, view } from "../reading/questions.ts"
import { isAdministrative, likenessOf } from "./settings/rule.ts"
import { gettersOf } from "./settings/settings.ts"
import { changingFunctionsOf, makeTrials, STRANGER, SUCCESS, type Touched, type Trial } from "./trials.ts"

const MAX = {
  /** The trials of one inspection. */
  calls: 100,
  /** The contracts that one inspection examines as possible controllers. */
  candidates: 8,
  /** The time for the search at one contract. */
  seconds: 20,
  /** The functions of one contract that are tried. */
  functions: 16,
  /** The functions with which one candidate is tried. */
  attempts: 4,
  /** The getters or slots that are read at once. */
  reads: 50,
}

/** How long a complete search that found a controller is not repeated, unless the code or a pointer changes. */
const VALID_MS = 7 * 86_400_000

/** The place in which a contract stores a controller's address. `start` is its index in the slot's hex text. */
const Pointer = Schema.Struct({
  contract: Schema.String,
  slot: Schema.String,
  start: Schema.Int,
  getter: Schema.NullOr(Schema.String),
})
export type Pointer = typeof Pointer.Type

const Link = Schema.Struct({ holder: Schema.String, pointer: Schema.optionalKey(Pointer) })
type Link = typeof Link.Type

/** What is known of the access controllers of one contract. Addresses are in lower case. */
export const Access = Schema.Struct({
  links: Schema.Array(Link),
  possible: Schema.Array(Schema.String),
  searched: Schema.optionalKey(Schema.Struct({ at: Schema.Finite, checksum: Schema.String })),
})
type Access = typeof Access.Type

/** Code that answers every call with true, and code that answers with the stranger's address. */
const AGREEING = ["6001", `73${STRANGER.slice(2)}`].map((push) => `0x${push}60005260206000f3`)
const STAND_IN = `0x${"57a4".repeat(10)}`

/** Counts the accounts and slots that a call has touched outside a candidate. */
const reachOf = (touched: Touched, candidate: string): number =>
  touched.reduce((sum, { address, slots }) => (address === candidate ? sum : sum + 1 + slots.length), 0)

const keyOf = ({ holder, pointer }: Link): string => (pointer ? pointer.contract + pointer.slot : holder)

/** Whether a contract's own code names somebody whom it obeys. A `dao()` may only be where its fees go. */
export const namesController = ({ facts }: Contract): boolean =>
  facts.powers.some(({ isOverProxy, role }) => !isOverProxy && role !== HOLDERS["dao"]!.role) ||
  facts.signers.length > 0 ||
  hasTrait(facts, "selfGoverned")

/** Makes the search of one inspection. Its `withAccess` adds a contract's access controllers to its powers. */
export const makeAccessSearch = (
  nodes: Nodes,
  reader: Reader,
  timer: ControlTimer,
  examine: (address: string) => Effect.Effect<Examined, SourceError, Egress>,
  earlier: Readonly<Record<string, Access>> = {},
) => {
  const { outcomeOf, touchedBy } = makeTrials(nodes, MAX.calls)
  const examined = new Map<string, Examined>()
  const senders = new Map<string, ReadonlyArray<string> | null>()
  const found: Record<string, Access> = {}
  const blindSpots: Array<string> = []

  const examineOnce = Effect.fnUntraced(function* (address: string) {
    if (!examined.has(address)) examined.set(address, yield* examine(address))
    return examined.get(address)!
  })

  /** Returns those who are known to have power over a contract, or null if it is a token. */
  const sendersOf = Effect.fnUntraced(function* (address: string) {
    if (!senders.has(address) && senders.size < MAX.candidates) {
      const { facts } = yield* examineOnce(address)
      const isCandidate = !facts.hasBalances
      const { members } = membersOf(facts)
      senders.set(address, isCandidate ? [...new Set([...facts.powers.map(({ holder }) => holder), ...members])] : null)
    }
    return senders.has(address) ? senders.get(address)! : []
  })

  /** Returns the code that takes the stranger as far as one of a candidate's holders gets, and that outcome. */
  const prove = Effect.fnUntraced(function* (call: Trial, refusal: string, candidate: string) {
    const holders = (yield* sendersOf(candidate)) ?? []
    if (holders.length === 0) return null
    for (const code of AGREEING) {
      const outcome = yield* outcomeOf(call, { [candidate]: { code } })
      if (outcome === refusal || outcome === "0x") continue
      for (const from of holders) {
        if ((yield* outcomeOf({ ...call, from })) !== outcome) continue
        if (outcome === SUCCESS) return { code, outcome }
        // The zeros may be refused next. But a member of a blocklist gets another refusal too, without getting further.
        const lead =
          reachOf(yield* touchedBy({ ...call, from }), candidate) - reachOf(yield* touchedBy(call), candidate)
        const isAdmin = examined.get(candidate)!.facts.powers.some(({ holder }) => holder === from)
        if (lead > 0 || (lead === 0 && isAdmin)) return { code, outcome }
      }
    }
    return null
  })

  /** Returns the getter of a contract that reads an address from a slot. Sampling it takes no call of its own. */
  const getterOf = Effect.fnUntraced(function* (call: Trial, contract: string, slot: string, holder: string) {
    const getters = gettersOf(yield* examineOnce(contract)).filter(({ type }) => type === "address")
    const values = yield* askEach(reader, getters.slice(0, MAX.reads), ({ name }) =>
      view(contract, `${name}()`, "address"),
    )
    for (const { name } of getters.filter((_, i) => values[i] === holder)) {
      const touched = yield* touchedBy({ ...call, to: contract, data: toFunctionSelector(`${name}()`) })
      if (touched.some(({ address, slots }) => address === contract && slots.includes(slot))) return name
    }
    return null
  })

  /** Returns the links to a candidate and to its registry; none if it is not proven to decide about a call. */
  const linksTo = Effect.fnUntraced(function* (call: Trial, touched: Touched, refusal: string, candidate: string) {
    const proof = yield* prove(call, refusal, candidate)
    if (proof === null) return []
    const places = touched.flatMap(({ address, slots }) => slots.map((slot) => ({ contract: address, slot })))
    const words = yield* askEach(reader, places.slice(0, MAX.reads), ({ contract, slot }) =>
      inSlot(contract, slot, "bytes32"),
    )
    const links: Array<Link> = [{ holder: candidate }]
    // The loop also visits the registries that it adds.
    for (const { holder } of links.values().filter(({ pointer }) => pointer === undefined))
      for (const [i, word] of words.map(String).entries()) {
        const { contract, slot } = places[i]!
        const start = word.indexOf(holder.slice(2))
        if (start < 0 || contract === holder) continue
        if (contract !== call.to) {
          const stateDiff = { [slot]: word.replace(holder.slice(2), STAND_IN.slice(2)) }
          const redirected = { [contract]: { stateDiff }, [STAND_IN]: { code: proof.code } }
          if (holder !== candidate || (yield* outcomeOf(call, redirected)) !== proof.outcome) continue
          links.push({ holder: contract })
        }
        links.push({
          holder,
          pointer: { contract, slot, start, getter: yield* getterOf(call, contract, slot, holder) },
        })
      }
    return links
  })

  /** Tries some functions. What it has found before a failure counts. */
  const search = Effect.fnUntraced(function* (functions: ReturnType<typeof changingFunctionsOf>) {
    const links: Array<Link> = []
    const asked = new Set<string>()
    const attempts = new Map<string, number>()
    const isOpen = (address: string) =>
      !links.some(({ holder }) => holder === address) && (attempts.get(address) ?? 0) < MAX.attempts
    const failure = yield* Effect.gen(function* () {
      for (const { item, call } of functions) {
        const touched = yield* touchedBy(call)
        // Implementations and libraries use no storage of their own.
        const others = touched.flatMap(({ address, slots }) => (address !== call.to && slots.length > 0 ? address : []))
        for (const address of others) asked.add(address)
        const refusal = others.some(isOpen) ? yield* outcomeOf(call) : SUCCESS
        for (const address of refusal === SUCCESS ? [] : others) {
          if (!isOpen(address) || (yield* sendersOf(address)) === null) continue
          attempts.set(address, (attempts.get(address) ?? 0) + 1)
          if (isAdministrative(item)) links.push(...(yield* linksTo(call, touched, refusal, address)))
        }
      }
      return null
    }).pipe(
      (trying) => timer.limit(trying, MAX.seconds * 1000),
      Effect.catch(({ _tag, message }) => {
        if (_tag === "SourceUnavailable") timer.unfinished ??= message
        return Effect.succeed(message)
      }),
    )
    return { links, asked, possible: [...attempts.keys()], failure }
  })

  /** Returns a known link with the address that its pointer holds now. Any node can tell that. */
  const follow = Effect.fnUntraced(function* ({ holder, pointer }: Link) {
    if (pointer === undefined) return { holder }
    const { word } = yield* reader.ask({ word: inSlot(pointer.contract, pointer.slot, "bytes32") })
    return { pointer, holder: typeof word === "string" ? `0x${word.slice(pointer.start, pointer.start + 40)}` : holder }
  })

  const accessOf = Effect.fnUntraced(function* (contract: Contract, before: Access = { links: [], possible: [] }) {
    const known: ReadonlyArray<Link> = yield* Effect.forEach(before.links, follow)
    const functions = (namesController(contract) ? [] : changingFunctionsOf(contract))
      .filter(({ item }) => isAdministrative(item) || likenessOf(item) !== "traffic")
      .toSorted((a, b) => Number(isAdministrative(b.item)) - Number(isAdministrative(a.item)))
      .slice(0, MAX.functions)
    const checksumOf = (links: ReadonlyArray<Link>) =>
      hash("sha256", JSON.stringify([links.map(({ holder }) => holder), functions, contract.facts.proxies]))
    const at = yield* Clock.currentTimeMillis
    const isUnchanged = before.searched?.checksum === checksumOf(known)
    if (isUnchanged && at - before.searched!.at < VALID_MS) return before

    const { asked, failure, ...fresh } = yield* search(functions)
    if (failure !== null)
      blindSpots.push(`Whom ${shortHex(contract.address)} asks for permission was not fully found out: ${failure}.`)
    // What was known is dropped only after a change, if a complete search finds a controller and does not come across it.
    const isSettled = failure === null && fresh.links.length > 0
    const stays = (address: string) => isUnchanged || !isSettled || asked.has(address)
    const all = [...known.filter(({ holder }) => stays(holder)), ...fresh.links]
    const pointedAt = new Set(all.flatMap(({ holder, pointer }) => (pointer ? holder : [])))
    const needed = all.filter(({ holder, pointer }) => pointer !== undefined || !pointedAt.has(holder))
    const links = Array.from(Map.groupBy(needed, keyOf).values(), ([first]) => first!)
    const possible = [...new Set([...fresh.possible, ...before.possible.filter(stays)])]
      .filter((address) => !links.some(({ holder }) => holder === address))
      .slice(0, MAX.reads)
    return { ...before, links, possible, ...(isSettled && { searched: { at, checksum: checksumOf(links) } }) }
  })

  return {
    found,
    blindSpots,
    examineOnce,
    withAccess: Effect.fnUntraced(function* (contract: Examined) {
      const address = contract.address.toLowerCase()
      const { facts } = contract
      const access: Access = yield* accessOf(contract, earlier[address])
      if (access.links.length + access.possible.length > 0) found[address] = access
      if (access.possible.length > 0)
        blindSpots.push(
          `${shortHex(contract.address)} asks these contracts before it refuses a stranger. They were not shown to control it, so add any that does: ${firstFew(access.possible, MAX.candidates, evmAddress.format)}.`,
        )
      const powers = access.links.flatMap(({ holder }) => (isSet(holder) ? { role: "access controller", holder } : []))
      return { ...contract, facts: { ...facts, powers: [...facts.powers, ...powers] } }
    }),
  }
}
