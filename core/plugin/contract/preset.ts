import type { Json, JsonObject } from "../../model/fields.ts"
import type { Severity } from "../../model/message.ts"
import type { GateDefinition } from "../../model/policy.ts"
import type { Problem } from "../../model/problem.ts"

/** One step from an address to the code that runs for it. */
export interface InspectedProxy {
  /** The standard that it follows, such as `eip-1967`. */
  readonly kind: string
  readonly implementations: ReadonlyArray<string>
}

/** An inspected address, or one that controls it, directly or through others. Addresses are written as they are shown. */
export type Party = {
  readonly address: string
  /** What it is, in a word or two: `Safe`. */
  readonly noun: string
  /** What it takes to make it act: `needs 2 of 3 owners`. */
  readonly rule: string | null
  /** Whom it obeys besides its `signers` and the holders of its `powers`. */
  readonly obeys: "key" | "votes" | "anybody" | null
  readonly signers: ReadonlyArray<string>
  /** How many of its signers must agree; null if it has none, or if that is not known. */
  readonly threshold: number | null
  /** The roles whose holders act on it alone, each with the seconds that a call waits; null if that is not known. */
  readonly powers: ReadonlyArray<{ readonly holder: string; readonly role: string; readonly delay: number | null }>
  /** Whether it may also obey somebody who was not found. That is so unless its standard is known whole. */
  readonly mayObeyOthers: boolean
}

/** What a source has found out about an address. Its texts are one line each, and safe to print. */
export interface Inspection<Facts = unknown> {
  /** The address in the form in which it is shown. */
  readonly address: string
  /** What the address is, in one sentence. */
  readonly summary: string
  /**
   * What the address is, what it holds and who controls it, in one line without the address itself. `watch` prints it.
   */
  readonly outline?: string
  /** What the address was recognised as, such as `erc20` and `ownable`. */
  readonly kinds: ReadonlyArray<string>
  /** The steps from the address to its code, starting at the address. */
  readonly proxies: ReadonlyArray<InspectedProxy>
  /** The address's ABI, or null if none was found. */
  readonly abi: ReadonlyArray<Json> | null
  /** Where the ABI is from, and what could not be found out. */
  readonly notes: ReadonlyArray<string>
  /**
   * Who can change the contract at the address, with one sentence for each step: `Its owner is the Safe 0x…, which
   * needs 2 of 3 owners`.
   */
  readonly control?: ReadonlyArray<string>
  /** Who signs for each multisig in `control`: `The owners of the Safe 0x… are 0x…, 0x…`. The console shows them. */
  readonly signers?: ReadonlyArray<string>
  /** `control` as data, for the console's map. The address comes first. A holder or signer that is left out is unknown. */
  readonly parties?: ReadonlyArray<Party>
  /** What the address holds: `1,500 USDC (token 0x…)`. */
  readonly holdings?: ReadonlyArray<string>
  /** What no preset can see here, as sentences. */
  readonly blindSpots?: ReadonlyArray<string>
  /** The blind spots that an address has only outside a watch, word for word. */
  readonly closedByWatch?: ReadonlyArray<string>
  /**
   * The holdings for which the inspection had no capacity, worded as a monitor's `covers`. A watch names them in a note, and
   * in a notice when the first appears.
   */
  readonly unwatched?: ReadonlyArray<string>
  /** @internal The holdings that have given up their places, worded alike. Their monitors end once no alert is open. */
  readonly displaced?: ReadonlyArray<string>
  /** What messages could call the addresses that were found, as in a network's `names`. */
  readonly names?: Readonly<Record<string, string>>
  /**
   * What the plugin's wording should know of this address and of others that were found, by their canonical form, such
   * as the names of their functions. A watch stores each, and gives it to `vocabularyOf`. Keep them small.
   */
  readonly vocabularies?: Readonly<Record<string, Json>>
  /** Whether the address holds funds for its owners alone, as an account or a Safe does. A vault or pool does not. */
  readonly isWallet?: boolean
  /** The newest primary when the inspection began. */
  readonly primary?: number
  /** What the next inspection for a watch is given. */
  readonly memory?: Json
  /** Whether the inspection may have found less because calls failed. A watch then retires nothing. */
  readonly isPartial?: boolean
  /**
   * Whether a failure that may pass has kept the inspection from finding everything. A watch then inspects again soon.
   */
  readonly isWorthRepeating?: boolean
  /** @internal Why the search for controllers has stopped early, if another try may finish it. A watch then continues it. */
  readonly unfinishedControl?: string
  /** Whether some clues could not be read, so that they are worth another try. */
  readonly hasUnreadClues?: boolean
  /** Set if a reorg has undone what the earlier inspections saw: the `primary` of the first of them. */
  readonly undoneFrom?: number
  /** @internal The primary after which the monitors that this refresh adds must judge, if that is before `primary`. */
  readonly since?: number
  /** Why the address may be a mistake, such as `it has no code and holds nothing`. A watch shows it as a fault. */
  readonly doubt?: string
  /** What the operator calls addresses, by their canonical form. The runtime adds it for the titles of a watch's monitors. */
  readonly labels?: Readonly<Record<string, string>>
  /** Whatever else the plugin's presets need. A watch stores it, unless it is more than data. */
  readonly facts: Facts
}

/** Primaries in which an address has acted or lost funds, and so may have got something in return. Both are included. */
export interface Clue {
  readonly from: number
  readonly to: number
  /** The event of the match that showed it, if one did. */
  readonly event?: JsonObject
  /** What `findArrivals` saw the address hold at `to`. The amount is an integer. */
  readonly holding?: { readonly asset: string; readonly amount: string }
}

/** What an inspection is for. */
export interface InspectOptions {
  /** Whether the address is only the value of a parameter, so that its holdings and control are not needed. */
  readonly brief: boolean
  /** Set if a watch inspects the address again. */
  readonly refresh?: Refresh | undefined
  /**
   * For the first inspection of a watched address: the newest primary when the address was added. Also report what it
   * has held at any time since, even if that is gone, because its monitors judge those primaries too.
   */
  readonly since?: number | undefined
  /**
   * Set for every inspection of a watch: the canonical addresses for which the operator vouches, such as those of the
   * watch itself. If one of them is a token, its loss may page.
   */
  readonly vouched?: ReadonlyArray<string> | undefined
  /**
   * The `abi` of each watched address of the network that has one, by its canonical address. Each is as the user wrote
   * it, and has passed the plugin's `abiProblems`.
   */
  readonly abis?: Readonly<Record<string, unknown>> | undefined
  /**
   * For the first inspection of a watched address: the canonical addresses of the network that wait for theirs. One
   * source inspects them all, so it can search their past together.
   *
   * @internal
   */
  readonly cohort?: ReadonlyArray<string> | undefined
  /** @internal Gives the `abi` of the last inspection of a watched address, by its canonical form. */
  readonly lastAbiOf?: (address: string) => ReadonlyArray<Json> | undefined
  /** @internal The canonical addresses among the values of its presets, such as listed and excluded tokens. */
  readonly chosen?: ReadonlyArray<string>
}

/** A watched address, as `findArrivals` gets it. */
export interface WatchedHolder {
  /** The address in its canonical form. */
  readonly address: string
  /** The memory of its last inspection. */
  readonly memory: Json
  /** The primary up to which its arrivals are known. */
  readonly after: number
  /** The canonical addresses of its watch. */
  readonly vouched: ReadonlyArray<string>
}

/** A reason to inspect a watched address at once. The inspection gets the clue. */
export interface Arrival {
  readonly address: string
  readonly clue?: Clue
}

/** What a watch knows when it inspects an address again. */
export interface Refresh {
  /** The `memory` of the last inspection. */
  readonly memory: Json
  /** The clues to what the address may have got, the most telling first. */
  readonly clues: ReadonlyArray<Clue>
  /** @internal The events that its monitors of control have matched since. A node may no longer have them, and a fork may have undone some. */
  readonly changes?: ReadonlyArray<JsonObject>
}

/** What a watch needs to know of a monitor to keep it current. */
export interface Upkeep {
  /**
   * What its matches tell:
   * - `control`: the code or control has changed, so the address is inspected again.
   * - `plan`: nothing that needs an inspection, such as an announced change. Each refresh renews or retires these two kinds.
   * - `outflow`: funds have left, so the address is inspected again. Every fall of its first sampled number is a clue too.
   * - `activity`: the address has acted. Each match is a clue.
   */
  readonly reveals?: "control" | "plan" | "outflow" | "activity" | undefined
  /**
   * What it watches, for the message about a refresh: `the token DAI (0x…)`. An `outflow` monitor without it is taken to
   * watch the coin, whose smallest falls are clues too, because they are the fees of the address's own transactions.
   */
  readonly covers?: ReadonlyArray<string> | undefined
  /** Whether the name of what it covers may be forged. The message about a refresh then says so. */
  readonly isUnverified?: boolean | undefined
  /** Whether the monitor watches a controller of the address. Its messages then name the address. */
  readonly isOfController?: boolean | undefined
  /** @internal The canonical address of the controller whose own choices decide on the monitor, if a watch lists it. */
  readonly standsInFor?: string | undefined
  /**
   * Whether the monitor was kept from paging, and so only warns. It is replaced when an inspection lifts that; with
   * `since`, even while its alert is open.
   */
  readonly warnsOnly?: boolean | undefined
  /**
   * @internal The addresses without which its selector misses losses. A stored monitor that lacks one is replaced once
   * no alert is open. That can empty its window, so a stranger must not be able to add to them.
   */
  readonly mustName?: ReadonlyArray<string> | undefined
  /** The primary after which the monitor judges events if a refresh adds it, if that is not the inspection's. */
  readonly since?: number | undefined
}

/** A value that a user gives to a preset, such as the amount above which a transfer counts as large. */
export interface PresetParameter {
  readonly name: string
  readonly description: string
  /**
   * The kind of the parameter's value, which says how to ask for it. Every value is text. The value of an `address` is
   * inspected too.
   */
  readonly type: "amount" | "number" | "duration" | "address" | "text"
  /**
   * Whether a parameter of the type `address` takes several addresses, separated by commas or spaces. They are
   * inspected as `NAME.0`, `NAME.1` and so on.
   */
  readonly many?: boolean
  /**
   * For a parameter with `many`: the keys under which selectors list its addresses. Its value is recovered from there
   * if nothing else records it.
   */
  readonly inSelector?: ReadonlyArray<string>
  readonly required?: boolean
  readonly default?: string
  /**
   * The least and the greatest value of the parameter that `generate` takes, in ms for a `duration`. A watch refuses
   * other values at once.
   */
  readonly range?: readonly [least: number, most: number]
  /**
   * For a limit without which the monitors have two levels: the value at which those from before 0.5.0 are critical.
   * They keep it when they are generated again.
   */
  readonly formerDefault?: string
}

/** The values of a preset, by the name of the parameter. */
export type PresetValues = Readonly<Record<string, string>>

/** A monitor without its network and sinks. */
export interface MonitorDraft {
  /**
   * The monitor's id, which is the same for the same address and preset. The runtime puts the network's id before it.
   */
  readonly id: string
  readonly title: string
  readonly severity: Severity
  readonly message: string
  readonly selector: JsonObject
  readonly predicate?: string
  readonly gate?: typeof GateDefinition.Encoded
  /** Why the monitor may never match, although its preset suits the address. */
  readonly warning?: string | undefined
  /** What the monitor may miss because of a value that the user gave for a parameter. */
  readonly caution?: string | undefined
  /**
   * The id of a monitor that has some of the same matches if its selector has these keys. `add` never writes this one
   * beside it.
   */
  readonly overlaps?: { readonly id: string; readonly selector: JsonObject }
  /**
   * For a monitor that leaves some events to the one before it: its predicate if the user keeps that one disabled, or in
   * another version.
   */
  readonly predicateAlone?: string
  readonly upkeep?: Upkeep | undefined
  /** What a seed file says above each of these keys. */
  readonly comments?: Readonly<Partial<Record<"selector" | "predicate" | "gate" | "message", string>>>
}

/** A sentence, and the values that would follow it. They are never applied unless the user gives them. */
export interface PresetAdvice {
  readonly text: string
  readonly values: PresetValues
  /** The addresses on which the advice depends. The runtime inspects up to ten, and asks again. */
  readonly about?: ReadonlyArray<string>
}

/** The coin or token whose balance a monitor guards, and that monitor's limits. */
export interface GuardedHolding {
  /** What people call it, such as `USDC`. */
  readonly asset: string
  /** The address of the token. The chain's coin has none. */
  readonly token?: string | undefined
  /** Whether the number is a vault's total assets, which include what the vault has lent out. */
  readonly isTotal?: boolean | undefined
  /** Where the monitor's samples have the balance, such as `["reads", "balance"]`. Left out if it takes no samples. */
  readonly path?: ReadonlyArray<string> | undefined
  /** A rough guess of what one whole unit is worth in US dollars. It only orders holdings, and is never shown. */
  readonly worth?: number | undefined
  /** The loss at which the monitor warns, such as `a fall of 20 % within 1 h`. Left out if it has no such level. */
  readonly warnsAt?: string | undefined
  /** The loss at which the monitor is critical. Left out if it never is. */
  readonly pagesAt?: string | undefined
}

/** The parts of a stored monitor that decide what it reports, and how urgently. */
export interface MonitorRules {
  readonly selector: JsonObject
  readonly predicate: string
  readonly severity: Severity
  /** Whether its gate has `criticalWhen`. */
  readonly hasLevels: boolean
}

/** Generates ordinary monitors for an address. Its functions must be pure. */
export interface Preset<Facts = any> {
  readonly name: string
  readonly description: string
  readonly parameters: ReadonlyArray<PresetParameter>
  /**
   * Values of the preset's parameters to try in turn if its monitors would fire all the time with the defaults. Each
   * set is less sensitive than the last.
   */
  readonly wider?: ReadonlyArray<PresetValues>
  /** Whether the preset is taken as it is, however often its monitors would fire. */
  readonly essential?: boolean
  /**
   * Why the preset is taken for this address only if the user asks for it, such as `it reads every block`; otherwise
   * null.
   */
  readonly optIn?: (inspection: Inspection<Facts>) => string | null
  /**
   * What the user could do against false alarms; null if there is nothing to say.
   *
   * @param fired some of the events on which its monitors would have fired lately
   * @param inspected those of its first answer's `about` that could be inspected
   */
  readonly advise?: (
    inspection: Inspection<Facts>,
    fired: ReadonlyArray<JsonObject>,
    inspected?: Readonly<Record<string, Inspection<Facts>>>,
  ) => PresetAdvice | null
  /**
   * Tells which holding one of its monitors guards; null if it guards none. An earlier release may have generated that
   * monitor.
   *
   * @param unitAt gives the unit of a number in the monitor's samples, such as `ETH`
   */
  readonly holdingOf?: (
    monitor: MonitorRules,
    unitAt: (path: ReadonlyArray<string>) => string | undefined,
  ) => GuardedHolding | null
  /**
   * Why the preset does not suit the address; null if it does. It is then not suggested, and its monitors come with a
   * warning.
   */
  readonly misfit: (inspection: Inspection<Facts>, values: PresetValues) => string | null
  /**
   * Generates the monitors for an address.
   *
   * @param values has the required ones and the defaults
   * @param inspected the inspections of the values of the type `address`
   * @returns the monitors, or problems whose paths are the names of parameters
   */
  readonly generate: (
    inspection: Inspection<Facts>,
    values: PresetValues,
    inspected: Readonly<Record<string, Inspection<Facts>>>,
  ) => ReadonlyArray<MonitorDraft> | { readonly problems: ReadonlyArray<Problem> }
}

/** What watching some selectors will be like on one network. All numbers are estimates. */
export interface Forecast {
  /** The calls a day with which the network follows its chain, whatever it watches. */
  readonly followingCalls: number
  /** The calls a day that the selectors add. */
  readonly selectorCalls: number
  /** How much later matches come than they would without confirmations. */
  readonly delayMs: number
  /** Whether the network reads a public chain without confirmations. */
  readonly isUnconfirmed: boolean
}
