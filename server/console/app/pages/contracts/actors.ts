/*
 * Works out who can act on an address, and how soon. In doubt, it takes the worse case.
 * A ProxyAdmin, or a Safe that needs one signature, counts as the single key behind it.
 */
import { formatDuration } from "../../../../../core/base/format.ts"

export interface Party {
  readonly address: string
  readonly name: string | null
  readonly noun: string
  readonly rule: string | null
  readonly obeys: "KEY" | "VOTES" | "ANYBODY" | null
  readonly signers: ReadonlyArray<string>
  readonly threshold: number | null
  readonly powers: ReadonlyArray<{ readonly holder: string; readonly role: string; readonly delay: number | null }>
  readonly mayObeyOthers: boolean
}

/**
 * The kinds of actors. Among those with the same delay, the earlier one is the greater danger. A `HOLDER` has a role and
 * was not inspected, so it may be a key. `UNKNOWN` stands behind an address of which no controller was found, and
 * `OTHERS` behind one whose known controllers may not be all.
 */
const KINDS = ["ANYBODY", "KEY", "HOLDER", "SIGNERS", "VOTES", "UNKNOWN", "OTHERS"] as const

/** Somebody at whom a chain of control begins, with the fastest way from there. */
export interface Actor {
  readonly kind: (typeof KINDS)[number]
  /** The key, the multisig or the governor. For an unknown actor, it is the address that may obey one. */
  readonly party: Party
  /** The least number of seconds that its calls wait. */
  readonly delay: number
  /** Whether that is the whole delay. */
  readonly isExact: boolean
  /** The addresses on its way, with both ends. */
  readonly path: ReadonlyArray<string>
}

/** Stands for an address of which nothing is known. */
export const unknownParty = (address: string, name: string | null = null): Party => ({
  address,
  name,
  noun: "address",
  rule: null,
  obeys: null,
  signers: [],
  threshold: null,
  powers: [],
  mayObeyOthers: true,
})

/** The powers over a party, and its signers in the same form. */
export const linksOf = ({ powers, signers }: Party): Party["powers"] => [
  ...powers,
  ...signers.map((holder) => ({ holder, role: "signer", delay: 0 })),
]

/** The parties by their address, with the holders and signers that the inspection did not reach. */
export const byAddress = (parties: ReadonlyArray<Party>): ReadonlyMap<string, Party> => {
  const all = new Map(parties.map((party) => [party.address, party]))
  for (const { holder } of parties.flatMap(linksOf)) if (!all.has(holder)) all.set(holder, unknownParty(holder))
  return all
}

const soonerFirst = (a: Actor, b: Actor): number => a.delay - b.delay || Number(b.isExact) - Number(a.isExact)

const idOf = ({ kind, party }: Actor): string => `${kind} ${party.address}`

/** Whether nothing is known of whom a party obeys. */
export const isOpaque = (party: Party): boolean =>
  party.mayObeyOthers && party.obeys === null && linksOf(party).every(({ holder }) => holder === party.address)

export const isUnknown = ({ kind }: Pick<Actor, "kind">): boolean => kind === "UNKNOWN" || kind === "OTHERS"

const actorAt = (party: Party, kind: Actor["kind"]): Actor => {
  const isExact = kind !== "VOTES" && !isUnknown({ kind })
  return { kind, party, delay: 0, isExact, path: [party.address] }
}

const ownActors = (party: Party): ReadonlyArray<Actor> => {
  const { obeys, threshold, signers, mayObeyOthers } = party
  const kinds = [
    obeys,
    (threshold ?? 0) > 1 && "SIGNERS",
    isOpaque(party) || (threshold === null && signers.length > 0) ? "UNKNOWN" : mayObeyOthers && "OTHERS",
  ] as const
  return kinds.flatMap((kind) => (kind ? actorAt(party, kind) : []))
}

/**
 * Finds all who can act on the first party, the soonest first. Delays add up along a chain. One key passes a multisig
 * if it commands enough of its signers, and an unknown actor always does, because it may command the others too.
 */
export const actorsOf = (parties: ReadonlyArray<Party>): ReadonlyArray<Actor> => {
  const all = byAddress(parties)
  const found = new Map(all.keys().map((address) => [address, new Map<string, Actor>()]))
  const at = (address: string) => [...found.get(address)!.values()]
  const inspected = new Set(parties.map(({ address }) => address))
  const behind = (holder: string) => (inspected.has(holder) ? at(holder) : [actorAt(all.get(holder)!, "HOLDER")])
  // A way is only ever replaced by a faster one, so cycles come to rest.
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false
    for (const party of [...all.values()].toReversed()) {
      const { address, powers, signers, threshold } = party
      const step = (actor: Actor, delay: number | null): Actor => ({
        ...actor,
        delay: actor.delay + (delay ?? 0),
        isExact: actor.isExact && delay !== null,
        path: [...actor.path, address],
      })
      const open = signers.flatMap((signer) => at(signer).find(({ kind }) => kind === "ANYBODY") ?? [])
      const signed = [...Map.groupBy(signers.flatMap(at), idOf).values()].flatMap((ways) => {
        const needed = isUnknown(ways[0]!) ? 1 : Math.max(1, (threshold ?? 1) - open.length)
        const isAlone = ways[0]!.kind !== "ANYBODY" || open.length >= (threshold ?? 1)
        return isAlone ? (ways.toSorted(soonerFirst)[needed - 1] ?? []) : []
      })
      const known = found.get(address)!
      for (const actor of [
        ...ownActors(party),
        ...powers.flatMap(({ holder, delay }) => behind(holder).map((way) => step(way, delay))),
        ...signed.map((way) => step(way, 0)),
      ]) {
        const before = known.get(idOf(actor))
        if (before !== undefined && soonerFirst(before, actor) <= 0) continue
        known.set(idOf(actor), actor)
        hasChanged = true
      }
    }
  }
  const actors = at(parties[0]!.address)
  const rank = ({ kind }: Actor) => KINDS.indexOf(kind)
  // Those who may not exist come last, so that they hide none that was found.
  const order = (a: Actor, b: Actor) =>
    Number(a.kind === "OTHERS") - Number(b.kind === "OTHERS") ||
    a.delay - b.delay ||
    rank(a) - rank(b) ||
    (a.party.threshold ?? 0) - (b.party.threshold ?? 0)
  return actors.some(({ kind }) => kind !== "OTHERS")
    ? actors.toSorted(order)
    : ownActors(unknownParty(parties[0]!.address))
}

/** Whether one key, or anybody, may be able to act before anyone can respond. */
export const isImmediate = ({ kind, delay }: Actor): boolean => (kind === "KEY" || kind === "ANYBODY") && delay === 0

/** Finds every link by which a single key reaches the first party without a delay, as the holder and what it controls. */
export const immediateLinksOf = (parties: ReadonlyArray<Party>): ReadonlyArray<readonly [string, string]> => {
  const all = byAddress(parties)
  const keysOf = (party: Party) =>
    new Set(
      actorsOf([party, ...parties])
        .filter(isImmediate)
        .map(idOf),
    )
  const keys = new Map(all.values().map((party) => [party.address, keysOf(party)]))
  const reached = new Set([parties[0]!.address])
  const links: Array<readonly [string, string]> = []
  // The loop also visits the holders that it adds.
  for (const address of reached)
    for (const { holder, delay } of linksOf(all.get(address)!)) {
      if (delay || keys.get(holder)!.isDisjointFrom(keys.get(address)!)) continue
      links.push([holder, address])
      reached.add(holder)
    }
  return links
}

/** Groups by role, the rarest role first, so that a thousand minters do not hide one pauser. */
export const byRole = <A extends { readonly role: string }>(all: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> =>
  [...Map.groupBy(all, ({ role }) => role).values()].toSorted((a, b) => a.length - b.length)

/** Gives actors the names of the roles that they hold on their way or at its end, the rarest first. */
export const withRoles = (actors: ReadonlyArray<Actor>, parties: ReadonlyArray<Party>) => {
  const powers = parties.flatMap(({ address, powers: own }) => own.map((power) => ({ ...power, address })))
  const held = Map.groupBy(powers, ({ holder }) => holder)
  const rolesOf = ({ path: [holder, ...way] }: Actor) =>
    new Set(held.get(holder!)?.flatMap(({ address, role }) => (way.includes(address) ? role : [])))
  return byRole(actors.map((actor) => ({ ...actor, role: [...rolesOf(actor)].join(", ") }))).flat()
}

export const delayText = ({ delay, isExact }: Actor): string => {
  if (delay === 0) return isExact ? "no delay" : "unknown delay"
  return `after ${formatDuration(Math.min(delay, 1e12) * 1000, 2)}${isExact ? "" : " or more"}`
}
