/* The form in which a standard is declared. docs/internals/developing.md has the recipe for adding one. */
import { keccak256, stringToBytes } from "viem/utils"
import type { FieldValue } from "../../../../core/plugin/index.ts"
import type { Value } from "../../../shared/worded-values.ts"
import type { QueueName } from "../selectors/queue.ts"

export const SOMEBODY = `0x${"1".repeat(40)}`
export const ZERO_WORD = `0x${"0".repeat(64)}`

/** Returns the usual id of a role, which is the hash of its name. */
export const roleNamed = (name: string): string => keccak256(stringToBytes(name))

/** Lists the places of the bits that are set in a mask: 0 and 2 for the mask 5. */
export const bitsIn = (mask: bigint): ReadonlyArray<string> =>
  [...mask.toString(2)].toReversed().flatMap((bit, i) => (bit === "1" ? [`${i}`] : []))

/** Returns the address in a word of 32 bytes, and any other text as it is. */
export const unpadded = (hex: string): string => hex.replace(/^0x0{24}(?=[\da-f]{40}$)/, "0x")

/** Declares a call of a view function, such as `getter("balanceOf(address)", "uint256", SOMEBODY)`. */
export const getter = (signature: string, returns: string, ...args: ReadonlyArray<string | number>) => ({
  name: signature.split("(")[0]!,
  signature,
  returns,
  args,
})
export type Getter = ReturnType<typeof getter> & { readonly onlyWith?: string | undefined }

/** Marks a getter that is asked only if the code holds a function, by default itself. Without state overrides, each revert costs a call. */
export const rare = (asked: Getter, onlyWith = asked.signature): Getter => ({ ...asked, onlyWith })

/** The values of control that a contract has answered, by the name of the getter or by the slot. */
export type Answers = Readonly<Partial<Record<string, FieldValue>>>

/**
 * What an event means. `{0}` is its first argument, and `{0:seconds}` shows that as a duration. Arguments are taken by
 * position, because contracts name them as they like. With null, a message lists them.
 */
export type Sentence = string | null | ((args: ReadonlyArray<Value>) => string | null)

/** Chooses between two sentences by an event's last argument, which is a flag. */
export const byFlag =
  (ifSet: string, otherwise: string): Sentence =>
  (args) =>
    args.at(-1)!.value === "true" ? ifSet : otherwise

/** Events with their sentences. Keep their order, because it enters generated monitors. */
export type Events = Readonly<Record<string, Sentence>>

/** Returns an event's signature, and the same without `indexed`, as older contracts have it. */
export const orUnindexed = (form: string): ReadonlyArray<string> => [form, form.replaceAll(" indexed", "")]

export const withUnindexed = (events: Events): Events =>
  Object.fromEntries(
    Object.entries(events).flatMap(([form, sentence]) => orUnindexed(form).map((either) => [either, sentence])),
  )

/** What a function does. A waiting call of the first two kinds pages if its contract is watched. */
export type EffectKind = "upgrade" | "control" | "approval" | "mint" | "transfer" | "other"

/** Functions with their sentences. `{to}` is the called contract, and `{0}` the first argument. `{1:amount}` also says how to show it. */
export type Functions = Readonly<Record<string, string>>

/** The events and functions that are understood at any contract, whether or not it was recognised. */
export interface Terms {
  /** The events of control that a preset chooses by its own rules. Those of `control.changes` are not repeated here. */
  readonly controlEvents?: Events
  /** The beginnings of the names of further events of control, which only users' own monitors select. */
  readonly controlPrefixes?: ReadonlyArray<string>
  readonly otherEvents?: Events
  readonly functions?: Readonly<Partial<Record<EffectKind, Functions>>>
}

/** A value that decides who controls a contract. It is sampled, so a change without an event is seen too. */
export interface ControlValue {
  /** The name of the read in monitors and messages. */
  readonly name: string
  /** A storage slot that holds an address, or getters. Of those, the first that answers is read, or else the last. */
  readonly from: string | ReadonlyArray<Getter>
  readonly unit?: "s"
  /** The role of the addresses in the value, if they are to be followed as controllers. */
  readonly role?: string
  /** Whether only some versions have the value. It is then read only if the code has one of its events. */
  readonly isOptional?: true
}

/** One way in which the control of a contract changes. */
export interface Change {
  readonly value?: ControlValue
  readonly events: Events
  /** Whether only some versions log the events. The others get no monitor for this change. */
  readonly isOptional?: true
}

/** The presets that page for the changes which standards declare. */
export type ControlPreset = "owner-changed" | "role-changed" | "delay-changed" | "safe-changed"

interface Control {
  /** Says what it takes to make the contract act, such as `acts on votes`; null if the answers do not tell. */
  readonly rule?: (answers: Answers) => string | null
  /** The seconds that a call of a role's holder waits; null if that is not known. Without this, no call waits. */
  readonly delayOf?: (role: string, answers: Answers, isUpgradeable: boolean) => number | null
  /** The ids of the roles whose holders cannot make it do anything that others have not decided. */
  readonly powerlessRoles?: ReadonlyArray<string>
  /** Its changes, by the preset that pages for them. The getters of holders.ts, such as `owner()`, modules and upgrades are always watched. */
  readonly changes: Readonly<Partial<Record<ControlPreset, ReadonlyArray<Change>>>>
  /** The change of control that no monitor sees; null if there is none. It is not named if the getter `unless` answers. */
  readonly blindSpot: { readonly text: (contracts: string) => string; readonly unless?: string } | null
}

/** A way in which calls wait at a contract. `queues/` has the code that lists them. */
export interface Queue {
  readonly name: QueueName
  /** The event that adds a call. */
  readonly added: string
  /** The names of the events of a call's later steps. The monitor of the waiting calls tells all of these. */
  readonly steps: ReadonlyArray<string>
  readonly cancellations: Functions
  /** Who can cancel any call: the holders of the first of these roles that its code has, or the address that a getter of controllers returns. */
  readonly canceller?: { readonly roles: ReadonlyArray<string> } | { readonly getter: string }
}

/** The id of a role and the address of its holder, both in lower case. A role that holds for one contract is `ID@CONTRACT`. */
export type Grant = readonly [role: string, holder: string]

/** How the holders of roles are found. Logs and lists only name candidates, and `check` decides. */
export interface Roles {
  /** The forms of the event of a grant. */
  readonly granted: ReadonlyArray<string>
  /** Reads the grants from that event's arguments, which are lower-case text. Without this, they begin with the role, which is indexed, and the holder. */
  readonly grantsIn?: (args: ReadonlyArray<string>) => ReadonlyArray<Grant>
  /** A call that answers true, a number other than zero or the holder's own address, as long as the holder has the role. */
  readonly check: (holder: string, ...partsOfRole: ReadonlyArray<string>) => Getter
  /** The roles whose holders are controllers and get monitors, by id, each with its name. Other holders are only shown. */
  readonly followed: ReadonlyMap<string, string>
  /** The roles of which a deployment grants one. Logs that begin without such a grant are the rest of a pruned past. */
  readonly initial?: ReadonlyArray<string>
  /** The getters with which some contracts list the holders of a role. */
  readonly list?: { readonly count: (role: string) => Getter; readonly at: (role: string, index: number) => Getter }
  /** The event that names a role. Its arguments are the role and the name. */
  readonly labelled?: string
}

export type Trait =
  /** It is a part of other contracts, as in "a token with an owner". */
  | "feature"
  /** Its only role is followed, so it has no holders without monitors. */
  | "oneRole"
  | "wallet"
  /** It executes transactions of its owners. A vault, a bridge or an escrow does not. */
  | "executes"
  /** A transaction that is sent to it acts in its name. */
  | "actsWhenCalled"
  /** Anybody may send the transaction that runs what it has decided. */
  | "relaysControl"
  /** It obeys a key or voters, so it needs no other controller. */
  | "selfGoverned"
  /** Its standard is a whole contract and no part of one, so it obeys nobody whom its getters and roles do not name. */
  | "knownWhole"
  /** The presets know its usual settings without an ABI. */
  | "knownSettings"
  /** It has no settings besides those, whatever its ABI says. */
  | "noOtherSettings"
  /** Tools deploy it, so nobody on call knows its address. */
  | "plumbing"

/** What an inspection has learnt of an address. */
interface Evidence<Probe extends string> {
  readonly hasCode: boolean
  readonly proxies: ReadonlyArray<{ readonly kind: string }>
  /** Returns the answer to a probe; null if there is none. */
  readonly value: (probe: Probe) => FieldValue
  readonly has: (...probes: ReadonlyArray<Probe>) => boolean
  /** Whether its code holds the selector of a function. */
  readonly holds: (signature: string) => boolean
}

export interface Standard<Probe extends string = string> extends Terms {
  /** What a summary calls it: `a Safe`. */
  readonly description: string
  /** What sentences call it, after "the"; null for a feature. */
  readonly noun: string | null
  /** The kind that it extends, and that goes without saying beside it. */
  readonly refines?: string
  /** The calls that recognise it. Every inspected contract is asked those that are not `rare`, so keep them few. */
  readonly probes: Readonly<Record<Probe, Getter>>
  /** Whether an address follows the standard. By default, it must answer all probes. */
  readonly matches?: (evidence: Evidence<NoInfer<Probe>>) => boolean
  readonly traits: ReadonlyArray<Trait>
  /** Null if it decides nothing about who controls a contract. */
  readonly control: Control | null
  /** Its roles, by their event of a grant. If two standards of a contract have the same event, the first one counts. */
  readonly roles?: ReadonlyArray<Roles>
  /** The events of which it logs one after each call that it has made. */
  readonly ownCalls?: ReadonlyArray<string>
  readonly queues?: ReadonlyArray<Queue>
}

/** Declares a standard, and checks that `matches` names only its own probes. */
export const standard = <Probe extends string>(declared: Standard<Probe>): Standard<Probe> => declared
