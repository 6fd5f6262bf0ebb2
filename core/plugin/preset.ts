import type { Json, JsonObject } from "../model/fields.ts"
import type { Severity } from "../model/message.ts"
import type { GateDefinition } from "../model/policy.ts"
import type { Problem } from "../model/problem.ts"

/** One step from an address to the code that runs for it. */
export interface InspectedProxy {
  /** The standard that it follows, such as `eip-1967`. */
  readonly kind: string
  readonly implementations: ReadonlyArray<string>
}

/** What a source has found out about an address. Its texts are one line each, and safe to print. */
export interface Inspection<Facts = unknown> {
  /** As it is shown. */
  readonly address: string
  /** What it is, in one sentence. */
  readonly summary: string
  /** What it was recognised as, such as `erc20` and `ownable`. */
  readonly kinds: ReadonlyArray<string>
  /** Starting at the address. */
  readonly proxies: ReadonlyArray<InspectedProxy>
  /** Null if none was found. */
  readonly abi: ReadonlyArray<Json> | null
  /** Where the ABI is from, and what could not be found out. */
  readonly notes: ReadonlyArray<string>
  /** Whatever else the plugin's presets need. */
  readonly facts: Facts
}

export interface PresetParameter {
  readonly name: string
  readonly description: string
  /** How to ask for it. Every value is text. The value of an `address` is inspected too. */
  readonly type: "amount" | "number" | "duration" | "address" | "text"
  readonly required?: boolean
  readonly default?: string
}

/** By the name of the parameter. */
export type PresetValues = Readonly<Record<string, string>>

/** A monitor without its network and sinks. */
export interface MonitorDraft {
  /** The same for the same address and preset. The runtime puts the network's id before it. */
  readonly id: string
  readonly title: string
  readonly severity: Severity
  readonly message: string
  readonly selector: JsonObject
  readonly predicate?: string
  readonly gate?: typeof GateDefinition.Encoded
  /** What a seed file says above each of these keys. */
  readonly comments?: Readonly<Partial<Record<"selector" | "predicate" | "gate" | "message", string>>>
}

/** Generates ordinary monitors for an address. Its functions must be pure. */
export interface Preset<Facts = any> {
  readonly name: string
  readonly description: string
  readonly parameters: ReadonlyArray<PresetParameter>
  /** Why it does not suit the address; null if it does. It is then not suggested, and its monitors come with a warning. */
  readonly misfit: (inspection: Inspection<Facts>, values: PresetValues) => string | null
  /**
   * @param values has the required ones and the defaults
   * @param inspected the values of the type `address`
   * @returns the monitors, or problems whose paths are the names of parameters
   */
  readonly generate: (
    inspection: Inspection<Facts>,
    values: PresetValues,
    inspected: Readonly<Record<string, Inspection<Facts>>>,
  ) => ReadonlyArray<MonitorDraft> | { readonly problems: ReadonlyArray<Problem> }
}
