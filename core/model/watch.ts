import { Schema } from "effect"
import type { AddressCode } from "./causes.ts"
import type { Json } from "./fields.ts"
import { OwnId, ResourceId } from "./resource.ts"
import { AddressName, atMost, optional, upTo } from "./wording.ts"

/** The preset that credits payments. A watch never derives it. */
export const DEPOSITS = "deposits"

export const MAX_WATCHED_ADDRESSES = 10_000
/** The longest text of an address, which is enough for an explorer's link. */
const MAX_ADDRESS_LENGTH = 500
const MAX_VALUE_LENGTH = 10_000
/** The most presets in a choice, values of one preset, and items of a value. */
const MAX_CHOICES = 100

const PresetValue = Schema.Union([
  Schema.String.check(upTo(MAX_VALUE_LENGTH)),
  Schema.Finite,
  Schema.Array(Schema.String.check(upTo(MAX_ADDRESS_LENGTH))).check(atMost(MAX_CHOICES)),
]).annotate({ expected: "text, a number or a list of texts" })

/** What a watch chooses for each preset, by the preset's name. */
export const PresetChoices = Schema.Record(
  Schema.String,
  Schema.Union([Schema.Boolean, Schema.Record(Schema.String, PresetValue).check(atMost(MAX_CHOICES))]).annotate({
    expected: "true, false, or the preset's values, such as { percent: 30 }",
  }),
).check(atMost(MAX_CHOICES))
export type PresetChoices = typeof PresetChoices.Type

/** An ABI as it was written. Core stores it unchanged, and the network's source reads it. */
const Abi = Schema.Union([Schema.String, Schema.Array(Schema.Unknown), Schema.Record(Schema.String, Schema.Unknown)])

export const WatchedAddress = Schema.Struct({
  network: ResourceId.annotateKey({ description: "The id of the network that the address is on." }),
  address: Schema.String.check(upTo(MAX_ADDRESS_LENGTH)).annotateKey({ description: "A contract or wallet of yours." }),
  name: AddressName.annotateKey({ description: "What messages call it." }),
  abi: optional(Abi).annotateKey({
    description:
      "Its ABI, in any form that a selector's `abi` takes. In a seed file, `{ file: out/Vault.json }` names a file, relative to the seeds directory. It is merged with what the ABI services know.",
  }),
  presets: optional(PresetChoices).annotateKey({
    description: "Choices for this address, which override those of the watch value by value.",
  }),
})
export type WatchedAddress = typeof WatchedAddress.Type

export const WatchDefinition = Schema.Struct({
  id: OwnId,
  addresses: Schema.Array(WatchedAddress)
    .check(atMost(MAX_WATCHED_ADDRESSES))
    .annotateKey({ description: "The addresses to derive monitors for." }),
  presets: optional(PresetChoices).annotateKey({
    description:
      "Choices for all addresses. `false` leaves a preset out, `true` takes it although it would be left out, and values replace its defaults. Without a choice, an address gets the presets that fit it.",
  }),
})
export type WatchDefinition = typeof WatchDefinition.Type

/** Why an address is not watched as its watch says. */
export interface AddressProblem {
  readonly code: AddressCode
  readonly text: string
  /** When the problem began, in ms since 1970. */
  readonly since: number
}

/** What the server has derived for one address of a watch. It is stored together with those monitors. */
export interface Derivation {
  readonly watch: string
  readonly network: string
  /** The address in its canonical form. */
  readonly address: string
  /** The ids of the derived monitors. Addresses with the same controller share its monitors. */
  readonly monitors: ReadonlyArray<string>
  /** What the address is, in one sentence. Null until it was inspected. */
  readonly summary: string | null
  /** What messages call the addresses that its inspection found. */
  readonly names: Readonly<Record<string, string>>
  /** The `vocabularies` of its last inspection, by canonical address. Left out if there are none. */
  readonly vocabularies?: Readonly<Record<string, Json>>
  /** When the address was last inspected, in ms since 1970. */
  readonly inspectedAt: number | null
  /** What was widened or left out against noise, as sentences. */
  readonly notes?: ReadonlyArray<string>
  readonly problems?: ReadonlyArray<AddressProblem>
  /** Set from when the address is stored until its first monitors are derived. */
  readonly added?: {
    /** When the address was stored, in ms since 1970. */
    readonly at: number
    /** The newest primary at that time; null if no node told it. */
    readonly head: number | null
    /** For each preset that the watch named at that time, whether it was wanted. */
    readonly presets: Readonly<Record<string, boolean>>
  }
  /** The newest primary when its presets were edited, until that edit is derived. */
  readonly editedAfter?: number
  /** For the monitors that had not taken effect when it was derived, by id: the primary after which they judge. */
  readonly since?: Readonly<Record<string, number>>
  /** The ids in `since` whose monitors replace earlier ones, and judge some of their blocks again. */
  readonly replaced?: ReadonlyArray<string>
  /**
   * The ids of the address's monitors for assets that a stranger may have sent. They never page, and their errors are
   * no faults.
   */
  readonly warnsOnly?: ReadonlyArray<string>
  /** The ids of the monitors that watch the address's current controllers. */
  readonly ofControllers?: ReadonlyArray<string>
  /** Only for a wallet: the ids of the monitors that page if its holdings leave. */
  readonly keepers?: ReadonlyArray<string>
  /** What the next derivation of this address needs to know. */
  readonly state: Json
}

/** The derivation of an address that was not inspected yet. */
export const emptyDerivation = ({
  watch,
  network,
  address,
}: Pick<Derivation, "watch" | "network" | "address">): Derivation => ({
  watch,
  network,
  address,
  monitors: [],
  summary: null,
  names: {},
  inspectedAt: null,
  state: null,
})

/** Identifies a watched address, and its derivation. `address` is in its canonical form. */
export const addressKey = ({ network, address }: Pick<Derivation, "network" | "address">): string =>
  `${network} ${address}`
