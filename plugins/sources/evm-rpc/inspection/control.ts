import { Effect } from "effect"
import {
  type Egress,
  firstFew,
  formatDuration,
  shortHex,
  type SourceError,
  inWords,
} from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { delegateIn } from "../wire/code.ts"
import type { Contract } from "./contract.ts"
import { nounOf } from "./names.ts"
import type { Reader } from "./reader.ts"

/* Follows who can change an address, and who can change those. */

const MAX_CONTROLLERS = 16
const MAX_SIGNERS = 50
const WALK_S = 35

export interface Control {
  /** The contracts and accounts that control the address, each once and the nearest first. The address itself is left out. */
  readonly controllers: ReadonlyArray<Contract>
  /** The chain of control, as one sentence for each step. */
  readonly steps: ReadonlyArray<string>
  readonly blindSpots: ReadonlyArray<string>
  /** Whether the search stopped at its limit of time or of controllers, so that some may be missing. */
  readonly isCut: boolean
}

export const NO_CONTROL: Control = { controllers: [], steps: [], blindSpots: [], isCut: false }

/** Says what it takes to make a contract act, such as `needs 2 of 3 owners`. Returns null if that is not known. */
const ruleOf = ({ facts: { kinds, answers, signers } }: Contract): string | null => {
  const threshold = answers.getThreshold ?? answers.required
  if (signers.length > 0 && threshold !== undefined)
    return `needs ${threshold as bigint} of ${signers.length} owner${signers.length === 1 ? "" : "s"}`
  if (kinds.includes("account")) return "obeys a single key"
  if (kinds.includes("governor")) return "acts on votes"
  if (!kinds.includes("timelock")) return null
  const seconds = Number(answers.getMinDelay ?? answers.delay)
  return seconds === 0 ? "has no delay" : `delays calls by ${formatDuration(Math.min(seconds, 1e12) * 1000)}`
}

const inShort = (one: Contract): string => `the ${nounOf(one)} ${shortHex(one.address)}`

const inFull = (one: Contract): string =>
  [`the ${nounOf(one)} ${one.address}`, ruleOf(one)].filter(Boolean).join(", which ")

/** Finds the controllers of `subject`, breadth first, and describes how they control it. */
export const followControl = Effect.fnUntraced(function* (
  reader: Reader,
  subject: Contract,
  examine: (address: string) => Effect.Effect<Contract, SourceError, Egress>,
): Effect.fn.Return<Control, SourceError, Egress> {
  const found = new Map([[subject.address.toLowerCase(), subject]])
  const rule = ruleOf(subject)
  const steps = rule === null ? [] : [`It ${rule}`]
  if (subject.facts.answers.owner !== undefined && !subject.facts.powers.some(({ role }) => role === "owner"))
    steps.push("Its owner is the zero address")
  const blindSpots: Array<string> = []
  const beyond = new Set<string>()

  const visit = Effect.fnUntraced(function* (one: Contract) {
    const powers = [...one.facts.powers]
    // A signer that is a key has nothing to watch, unlike a nested Safe.
    for (const holder of one.facts.signers.slice(0, MAX_SIGNERS)) {
      const code = yield* reader.code(holder)
      if (code.length > 0 && delegateIn(`0x${code.toString("hex")}`) === null) powers.push({ role: "co-owner", holder })
    }
    if (one.facts.signers.length > MAX_SIGNERS)
      blindSpots.push(`Only the first ${MAX_SIGNERS} owners of ${inShort(one)} were followed.`)
    if (one !== subject && powers.length === 0 && ruleOf(one) === null && !one.facts.hidesRoles)
      blindSpots.push(`Who controls ${inShort(one)} was not found out, so a change of that is not seen.`)
    for (const [holder, held] of Map.groupBy(powers, (power) => power.holder)) {
      const known = found.get(holder)
      if (known === undefined && found.size > MAX_CONTROLLERS) {
        beyond.add(holder)
        continue
      }
      const next = known ?? (yield* examine(holder))
      found.set(holder, next)
      const roles = inWords(new Set(held.map(({ role }) => role)))
      const who = next === one ? "itself" : known === undefined ? inFull(next) : `${inShort(next)}, as above`
      steps.push(`${one === subject ? `Its ${roles}` : `The ${roles} of ${inShort(one)}`} is ${who}`)
    }
  })

  const isComplete = yield* Effect.gen(function* () {
    // The loop also visits the controllers that are added to the map while it runs.
    for (const one of found.values()) yield* visit(one)
    return true
  }).pipe(Effect.timeoutOrElse({ duration: WALK_S * 1000, orElse: () => Effect.succeed(false) }))
  if (!isComplete)
    blindSpots.push(
      `Control was followed for only ${WALK_S} s, so some who control it are not watched; try again with a faster node.`,
    )
  if (beyond.size > 0)
    blindSpots.push(
      `Control was followed to only ${MAX_CONTROLLERS} addresses; add these yourself: ${firstFew([...beyond], 10, evmAddress.format)}.`,
    )
  return {
    controllers: [...found.values()].slice(1),
    steps,
    blindSpots: [...blindSpots, ...unseenIn([...found.values()])],
    isCut: !isComplete || beyond.size > 0,
  }
})

/** The changes of control that no monitor sees, each with a test for the contracts that it concerns. */
const UNSEEN: ReadonlyArray<readonly [holds: (facts: Contract["facts"]) => boolean, text: (which: string) => string]> =
  [
    [
      ({ unexplained }) => unexplained,
      (which) =>
        `Other code may run for ${which} in a way that was not understood, so its replacement may not be seen.`,
    ],
    [
      ({ hidesRoles }) => hidesRoles,
      (which) => `The admins of ${which} could not all be listed; add those that you know.`,
    ],
    [
      ({ kinds }) => kinds.includes("access-control") || kinds.includes("access-manager"),
      (which) => `A role that is written into ${which} without an event is not seen.`,
    ],
    [
      ({ kinds }) => kinds.includes("safe"),
      (which) =>
        `An owner or module that is written into ${which} without an event, and kept out of its lists, is not seen.`,
    ],
    [
      ({ kinds, answers }) => kinds.includes("smart-account") && answers.owner === undefined,
      (which) => `Other keys or modules of ${which} are not seen.`,
    ],
    [
      ({ proxies }) => proxies.some(({ kind }) => kind === "diamond"),
      (which) => `A facet that ${which} neither logs nor lists is not seen.`,
    ],
  ]

export const LATER_CONTROL =
  "A new owner, admin or implementation is reported. Unless the address is in a watch, it is itself watched only after you add this address again."

const unseenIn = (contracts: ReadonlyArray<Contract>): ReadonlyArray<string> => [
  ...UNSEEN.flatMap(([holds, text]) => {
    const some = contracts.filter(({ facts }) => holds(facts))
    return some.length === 0 ? [] : [text(inWords(some.map(inShort)))]
  }),
  ...(contracts.length > 1 || contracts[0]!.facts.proxies.length > 0 ? [LATER_CONTROL] : []),
]
