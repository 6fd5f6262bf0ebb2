/*
 * Follows who can change an address, and who can change those. Whoever takes over the owner of a contract also takes
 * over the contract, so the whole chain of control must be watched.
 *
 * `followControl` walks breadth first, through the holders of powers such as owner and admin, and through the signers
 * of a multisig that are contracts themselves. It stops at 16 controllers or after 35 s. It returns the controllers, a
 * sentence for each step, and the blind spots: changes of control that no monitor would see.
 *
 * For example, a proxy's admin is a ProxyAdmin, whose owner is a Safe that needs 2 of 3 keys. The controllers are the
 * ProxyAdmin and the Safe, in that order. The three keys are listed as parties but not followed, because a key has
 * nothing to watch.
 */
import { Duration, Effect } from "effect"
import {
  type Egress,
  firstFew,
  type Party,
  shortHex,
  type SourceError,
  inWords,
} from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { hasTrait, KINDS, STANDARDS, standardsOf } from "../standards/index.ts"
import { delegateIn } from "../wire/code.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import type { Contract, Examined } from "./contract.ts"
import type { ControlTimer } from "../reading/control-timer.ts"
import { nounOf } from "./names.ts"
import { MAX_OTHER_POWERS, otherHoldersOf, otherPowersOver, partyOf, partyOfKey, partyOfUnfollowed } from "./parties.ts"
import type { Power } from "./powers.ts"
import type { Reader } from "../reading/questions.ts"

/** The most controllers of one address that are followed. The inspection says so if it stops there. */
const MAX_CONTROLLERS = 16
/** So many holders of one contract's roles are followed last, or they would leave no place for the Safe behind its ProxyAdmin. */
const CROWD = 4
const MAX_SIGNERS = 50
/** The most holders of roles that are not followed whose code is read, to tell keys from contracts. Alarms wait for a first inspection. */
const MAX_OTHER_HOLDERS = { first: 10, later: 50 }
/** The seconds after which the search for controllers stops, as `ControlTimer` counts them. */
const WALK_S = 35

export interface Control {
  /** The contracts and accounts that control the address, each once and the nearest first. The address itself is left out. */
  readonly controllers: ReadonlyArray<Contract>
  /** The chain of control, as one sentence for each step. */
  readonly steps: ReadonlyArray<string>
  /** The owners of each multisig in that chain, as one sentence for each. */
  readonly signers: ReadonlyArray<string>
  /** The address, its controllers and the keys that sign for them, as data. */
  readonly parties: ReadonlyArray<Party>
  /** Who controls the address, as one clause: `controlled by the Safe 0x5afe…5AfE (owner, needs 2 of 3 owners)`. */
  readonly outline: string
  readonly blindSpots: ReadonlyArray<string>
  /** Whether the search stopped at its limit of time or of controllers, so that some may be missing. */
  readonly isCut: boolean
}

const NONE_FOUND = "no controller was found"

export const NO_CONTROL: Control = {
  controllers: [],
  steps: [],
  signers: [],
  parties: [],
  outline: NONE_FOUND,
  blindSpots: [],
  isCut: false,
}

/** Says what it takes to make a contract act, such as `needs 2 of 3 owners`. Returns null if that is not known. */
const ruleOf = ({ facts: { kinds, answers, signers } }: Contract): string | null => {
  const threshold = answers.getThreshold ?? answers.required
  if (signers.length > 0 && threshold !== undefined)
    return `needs ${threshold as bigint} of ${signers.length} owner${signers.length === 1 ? "" : "s"}`
  return standardsOf({ kinds }).flatMap(({ control }) => control?.rule?.(answers) ?? [])[0] ?? null
}

const isContract = (code: Buffer): boolean => code.length > 0 && delegateIn(`0x${code.toString("hex")}`) === null

const inShort = (one: Contract): string => `the ${nounOf(one)} ${shortHex(one.address)}`

const inFull = (one: Contract): string =>
  [`the ${nounOf(one)} ${one.address}`, ruleOf(one)].filter(Boolean).join(", which ")

const signersOf = (one: Contract, subject: Contract): ReadonlyArray<string> => {
  const { signers } = one.facts
  const [noun, verb] = signers.length === 1 ? ["owner", "is"] : ["owners", "are"]
  const whose = one === subject ? `Its ${noun}` : `The ${noun} of ${inShort(one)}`
  return signers.length === 0 ? [] : [`${whose} ${verb} ${firstFew(signers, MAX_SIGNERS, evmAddress.format)}`]
}

/** The most controllers that an outline names, of the direct ones and of those behind them. */
const OUTLINED = 3

/** Names the direct controllers with their roles, and the keys, multisigs, timelocks and governors behind them. */
const outlineOf = (subject: Contract, controllers: ReadonlyArray<Contract>): string => {
  const rolesOf = ({ address }: Contract) =>
    subject.facts.powers.flatMap(({ role, holder }) => (holder === address.toLowerCase() ? [role] : []))
  const named = (one: Contract) =>
    `${inShort(one)} (${[...new Set(rolesOf(one)), ruleOf(one)].filter(Boolean).join(", ")})`
  const direct = controllers.filter((one) => rolesOf(one).length > 0).map(named)
  const behind = controllers.filter((one) => rolesOf(one).length === 0 && ruleOf(one) !== null).map(named)
  const clauses = [
    ruleOf(subject),
    direct.length > 0 && `controlled by ${firstFew(direct, OUTLINED)}`,
    behind.length > 0 && `${direct.length > 0 ? "and" : "controlled"} indirectly by ${firstFew(behind, OUTLINED)}`,
    lacksController(subject, controllers) && NONE_FOUND,
  ]
  return clauses.filter(Boolean).join(", ")
}

/** Whether nobody was found who can change a contract. The key of an account, the owners of a multisig and voters count. */
const lacksController = ({ facts }: Contract, controllers: ReadonlyArray<Contract>): boolean =>
  controllers.length + facts.signers.length === 0 && !hasTrait(facts, "selfGoverned")

const NO_CONTROLLER =
  "No controller was found. If another contract decides who may change it, a change of control is seen only if that contract is watched too."

/**
 * Finds the controllers of `subject`, breadth first, and describes how they control it.
 *
 * @param withAccess adds the access controllers of a contract to its powers. It has a time limit of its own, which does
 *   not count towards `WALK_S`, so that a slow search cannot hide the controllers that getters name
 */
export const followControl = Effect.fnUntraced(function* (
  reader: Reader,
  timer: ControlTimer,
  subject: Contract,
  examine: (address: string) => Effect.Effect<Examined, SourceError, Egress>,
  withAccess: (contract: Examined) => Effect.Effect<Contract, SourceError, Egress>,
): Effect.fn.Return<Control, SourceError, Egress> {
  const found = new Map([[subject.address.toLowerCase(), subject]])
  const rule = ruleOf(subject)
  const steps = rule === null ? [] : [`It ${rule}`]
  if (subject.facts.answers.owner === ZERO_ADDRESS) steps.push("Its owner is the zero address")
  const blindSpots: Array<string> = []
  const beyond = new Set<string>()
  const keys = new Set<string>()
  let crowds: Array<{ readonly one: Contract; readonly powers: ReadonlyArray<Power> }> = []

  let leftMs = WALK_S * 1000
  /** Runs a read within what is left of the time for the walk. */
  const inTime = <A>(read: Effect.Effect<A, SourceError, Egress>) =>
    Effect.map(Effect.timed(timer.limit(read, leftMs)), ([spent, value]) => {
      leftMs = Math.max(0, leftMs - Duration.toMillis(spent))
      return value
    })

  const visit = Effect.fnUntraced(function* (one: Contract) {
    const powers = [...one.facts.powers]
    // A signer that is a key has nothing to watch, unlike a nested Safe.
    for (const holder of one.facts.signers.slice(0, MAX_SIGNERS)) {
      const code = yield* inTime(reader.code(holder))
      if (isContract(code)) powers.push({ role: "co-owner", holder })
      else keys.add(holder)
    }
    if (one.facts.signers.length > MAX_SIGNERS)
      blindSpots.push(`Only the first ${MAX_SIGNERS} owners of ${inShort(one)} were followed.`)
    if (one !== subject && powers.length === 0 && ruleOf(one) === null && !one.facts.hidesRoles)
      blindSpots.push(`Who controls ${inShort(one)} was not found out, so a change of that is not seen.`)
    const members = new Set(one.facts.members.flatMap(({ isFollowed, holder }) => (isFollowed ? holder : [])))
    const isOfCrowd = ({ holder, role }: Power) =>
      members.size >= CROWD && one.facts.members.some((member) => member.holder === holder && member.role === role)
    yield* follow(
      one,
      powers.filter((power) => !isOfCrowd(power)),
    )
    if (members.size >= CROWD) crowds.push({ one, powers: powers.filter(isOfCrowd) })
  })

  const follow = Effect.fnUntraced(function* (one: Contract, powers: ReadonlyArray<Power>) {
    for (const [holder, held] of Map.groupBy(powers, (power) => power.holder)) {
      const known = found.get(holder)
      if (known === undefined && found.size > MAX_CONTROLLERS) {
        beyond.add(holder)
        continue
      }
      const next = known ?? (yield* Effect.flatMap(inTime(examine(holder)), withAccess))
      found.set(holder, next)
      const roles = inWords(new Set(held.map(({ role }) => role)))
      const who = next === one ? "itself" : known === undefined ? inFull(next) : `${inShort(next)}, as above`
      steps.push(`${one === subject ? `Its ${roles}` : `The ${roles} of ${inShort(one)}`} is ${who}`)
    }
  })

  const isComplete = yield* Effect.gen(function* () {
    // The loop also visits the controllers that are added to the map while it runs.
    for (const one of found.values()) {
      yield* visit(one)
      while (crowds.length > 0 && one === [...found.values()].at(-1)) {
        const [smallest, ...rest] = crowds.toSorted((a, b) => a.powers.length - b.powers.length)
        crowds = rest
        yield* follow(smallest!.one, smallest!.powers)
      }
    }
    return true
  }).pipe(Effect.catchTag("TimeoutError", () => Effect.succeed(false)))
  if (!isComplete)
    blindSpots.push(
      "The search for its controllers ran out of time, so some may be missing. A watch continues the search; otherwise try again with a faster node.",
    )
  if (beyond.size > 0)
    blindSpots.push(
      `Control was followed to only ${MAX_CONTROLLERS} addresses; add these yourself: ${firstFew([...beyond], 10, evmAddress.format)}.`,
    )
  const controllers = [...found.values()].slice(1)
  const unfollowed = new Set(found.values().flatMap(otherHoldersOf)).difference(found).difference(keys)
  const others: Array<Party> = []
  // No alarm depends on these parties, and a holder without one is shown as unknown.
  yield* Effect.gen(function* () {
    for (const holder of unfollowed.values().take(MAX_OTHER_HOLDERS[timer.isPatient ? "later" : "first"]))
      others.push(isContract(yield* reader.code(holder)) ? partyOfUnfollowed(holder) : partyOfKey(holder))
  }).pipe(Effect.timeout("15 seconds"), Effect.ignore)
  return {
    controllers,
    steps,
    signers: [...found.values()].flatMap((one) => signersOf(one, subject)),
    parties: [
      ...found.values().map((one) => partyOf(one, ruleOf(one), MAX_SIGNERS)),
      ...keys.difference(found).values().map(partyOfKey),
      ...others,
    ],
    outline: outlineOf(subject, controllers),
    blindSpots: [
      ...blindSpots,
      ...unseenIn([...found.values()]),
      ...(isComplete && lacksController(subject, controllers) ? [NO_CONTROLLER] : []),
    ],
    isCut: !isComplete || beyond.size > 0,
  }
})

/** A change of control that no monitor sees, with a test for the contracts that it concerns. */
type Unseen = readonly [holds: (facts: Contract["facts"]) => boolean, text: (which: string) => string]

const UNSEEN: ReadonlyArray<Unseen> = [
  [
    ({ unexplained }) => unexplained,
    (which) => `Other code may run for ${which} in a way that was not understood, so its replacement may not be seen.`,
  ],
  [
    ({ hidesRoles }) => hidesRoles,
    (which) =>
      `The admins of ${which} could not all be listed; add those that you know. The usual cause is a node that does not serve all its past logs in one request.`,
  ],
  [
    (facts) => standardsOf(facts).some(({ roles, traits }) => roles !== undefined && !traits.includes("oneRole")),
    (which) =>
      `Of the roles of ${which}, none is followed except those that the standard gives control, such as the default admin role, ADMIN_ROLE, PROPOSER_ROLE and UPGRADER_ROLE. If a Safe with another role, such as that of a risk admin, gets new owners, or a timelock with one schedules a call, that is not seen unless you watch that holder. Nor is a role that is granted without an event.`,
  ],
  [
    (facts) => otherPowersOver({ facts }).length > MAX_OTHER_POWERS,
    (which) =>
      `The map shows only ${MAX_OTHER_POWERS} holders of the other roles of ${which}, those of the rarest roles first.`,
  ],
  [
    (facts) =>
      standardsOf(facts).some(({ roles }) => roles?.some(({ followed, initial }) => followed.size > 0 && !initial)),
    (which) => `An admin of ${which} is not found if the node had pruned its grant before the first inspection.`,
  ],
  [
    ({ version }) => /^(?:0|1\.0)\./.test(version ?? ""),
    (which) => `A Safe before 1.1 logs no successful transaction, so those of ${which} are seen only by their effects.`,
  ],
  ...KINDS.flatMap((kind): ReadonlyArray<Unseen> => {
    const { text, unless } = STANDARDS[kind].control?.blindSpot ?? {}
    return text ? [[({ kinds, answers }) => kinds.includes(kind) && !(unless && unless in answers), text]] : []
  }),
  [
    ({ proxies }) => proxies.some(({ kind }) => kind === "diamond"),
    (which) => `A facet that ${which} neither logs nor lists is not seen.`,
  ],
]

export const LATER_CONTROL =
  "Unless the address is in a watch, a later owner, admin or implementation is not itself watched until you add the address again. Only the change is reported."

const unseenIn = (contracts: ReadonlyArray<Contract>): ReadonlyArray<string> => [
  ...UNSEEN.flatMap(([holds, text]) => {
    const some = contracts.filter(({ facts }) => holds(facts))
    // The inspected address is not named, so that `watch` can say a text once for all the addresses that have it.
    const names = some.map((one) => (one === contracts[0] ? `this ${nounOf(one)}` : inShort(one)))
    return some.length === 0 ? [] : [text(inWords(names))]
  }),
  ...(contracts.length > 1 || contracts[0]!.facts.proxies.length > 0 ? [LATER_CONTROL] : []),
]
