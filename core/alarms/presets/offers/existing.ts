import { hash } from "node:crypto"
import { Option, Predicate, Record, Schema } from "effect"
import { firstFew, inWords } from "../../../base/text.ts"
import { canonicalJson, revisionOf } from "../../../model/canonical.ts"
import { MATCHING_KEYS } from "../../../model/matching-keys.ts"
import { MonitorDefinition } from "../../../model/resource.ts"
import type { PresetValues } from "../../../plugin/contract/preset.ts"
import { fittedId, type GeneratedMonitor } from "../presets.ts"

/* Compares generated monitors with those that exist. */

/** The preset, the address and the values from which a monitor was generated. */
export interface PresetOrigin {
  readonly preset: string
  readonly address: string
  /** The preset's values without the defaults, which may improve. */
  readonly values: PresetValues
  /** The revision of the definition as it was generated. */
  readonly revision: string
}

export interface ExistingMonitor {
  readonly definition: Readonly<Record<string, unknown>>
  /** What the monitor was generated from, if anything records that. */
  readonly origin?: PresetOrigin & { readonly isEdited: boolean }
}

/** The monitors that exist, by id. */
export type Existing = ReadonlyMap<string, ExistingMonitor>

export interface PlacedMonitor extends GeneratedMonitor {
  readonly origin: PresetOrigin
  /**
   * How the monitor compares with an existing one of its id. An `improved` one may replace that. One that `differs`
   * must not, unless the user says so.
   */
  readonly state: "new" | "exists" | "improved" | "differs"
  /** How it differs from the one that exists: `has another message`. */
  readonly change: string | null
}

type Definition = ExistingMonitor["definition"]

const MATCHING = MATCHING_KEYS.filter((key) => key !== "network")
const COMPARED = [...MATCHING, "severity", "title", "message"]

const decode = Schema.decodeUnknownOption(MonitorDefinition)

const withDefaults = (written: Definition): Definition => Option.getOrElse(decode(written), () => written)

const differing = (keys: ReadonlyArray<string>, one: Definition, other: Definition) => {
  const a = withDefaults(one)
  const b = withDefaults(other)
  return keys.filter((key) => canonicalJson(a[key] ?? null) !== canonicalJson(b[key] ?? null))
}

export const matchesAlike = (a: Definition, b: Definition): boolean => differing(MATCHING, a, b).length === 0

/** The long words with a digit, by their lower case. On any chain, these are addresses and the like. */
const addressesIn = (json: unknown): ReadonlyMap<string, string> => {
  const words = canonicalJson(json ?? null).match(/[a-z\d]{26,}/gi) ?? []
  return new Map(words.filter((word) => /\d/.test(word)).map((word) => [word.toLowerCase(), word]))
}

/** Whether a part of an id consists of the start and the end of an address. */
const abbreviates = (part: string, address: string): boolean =>
  part.length >= 6 &&
  Array.from({ length: part.length + 1 }).some(
    (_, i) => address.replace(/^0x/, "").startsWith(part.slice(0, i)) && address.endsWith(part.slice(i)),
  )

/** For each part of an id, the address in the selector that it stands for. */
const namedBy = (id: string, { selector }: Definition) => {
  const addresses = [...addressesIn(selector).keys()]
  return id.split("-").map((part) => addresses.find((address) => abbreviates(part.toLowerCase(), address)))
}

/**
 * Gives a monitor a longer id if its own belongs to an address that only looks the same. Anyone can make such an
 * address.
 */
export const withFreeId = (monitor: GeneratedMonitor, taken: Pick<Existing, "get">): GeneratedMonitor => {
  const { definition } = monitor
  const own = namedBy(definition.id, definition)
  const others = namedBy(definition.id, taken.get(definition.id)?.definition ?? {})
  const id = fittedId(`${definition.id}-${hash("sha256", own.join()).slice(0, 12)}`)
  const collides = own.some((address, i) => address !== undefined && address !== (others[i] ?? address))
  return collides || taken.get(id) !== undefined ? { ...monitor, definition: { ...definition, id } } : monitor
}

/** Removes the `optional` parts of a selector, which only inform it and are not watched. */
const withoutOptional = (json: unknown): unknown => {
  if (!Predicate.isObject(json)) return json ?? null
  return json["optional"] === true ? null : Record.map(json as Definition, withoutOptional)
}

/** The addresses that a selector watches, and that are not in some other JSON. */
const onlyIn = ({ selector }: Definition, other: unknown): ReadonlyArray<string> => {
  const known = addressesIn(other)
  return [...addressesIn(withoutOptional(selector))].flatMap(([key, address]) => (known.has(key) ? [] : [address]))
}

const signaturesIn = ({ selector }: Definition) =>
  new Set(canonicalJson(selector ?? null).match(/(?<![\w$])[\w$]+(?=\()/g))

const changeOf = (old: Definition, fresh: Definition, lost: ReadonlyArray<string>): string | null => {
  const keys = differing(COMPARED, old, fresh)
  if (keys.length === 0) return null
  const gained = [...signaturesIn(fresh).difference(signaturesIn(old)), ...onlyIn(fresh, old["selector"])]
  return inWords([
    ...(gained.length > 0 ? [`adds ${firstFew(gained, 4)}`] : []),
    ...(lost.length > 0 ? [`no longer watches ${firstFew(lost, 4)}`] : []),
    `has another ${inWords(keys)}`,
  ])
}

/** A text by which to compare values. It is the same for `2,000` and `2e3`, and for an address in either case. */
export const meaningOf = (values: PresetValues): string =>
  canonicalJson(
    Record.map(values, (text) =>
      /^\d[\d,_.e]*$/i.test(text) ? `${Number(text.replaceAll(/[,_]/g, ""))}` : text.toLowerCase(),
    ),
  )

const isOfPayments = ({ values }: Pick<PresetOrigin, "values">): boolean => values["payments"] === "true"

const listsIn = ({ predicate }: Definition): ReadonlySet<string> =>
  new Set(Array.from(`${predicate}`.matchAll(/\blist\(\s*["']([^"']+)/g), ([, id]) => id!))

/**
 * Names the tokens and lists that the existing monitors of payments have, and that their generated versions lack. It
 * names none if no such monitor would be written.
 */
export const droppedBy = (monitors: ReadonlyArray<PlacedMonitor>, existing: Existing): ReadonlyArray<string> => {
  const ofPayments = monitors.filter(({ origin }) => isOfPayments(origin))
  if (!ofPayments.some(({ state }) => state === "new" || state === "improved")) return []
  const pairs = ofPayments.flatMap(({ definition: fresh }) => {
    const old = existing.get(fresh.id)?.definition
    return old === undefined ? [] : [{ old, fresh }]
  })
  const tokens = new Set(pairs.flatMap(({ old, fresh }) => onlyIn(old, fresh.selector)))
  const lists = new Set(pairs.flatMap(({ old, fresh }) => [...listsIn(old).difference(listsIn(fresh))]))
  return [...Array.from(tokens, (token) => `the token ${token}`), ...Array.from(lists, (id) => `the list ${id}`)]
}

export const place = (
  monitor: GeneratedMonitor,
  from: Omit<PresetOrigin, "revision">,
  existing: Existing,
): PlacedMonitor => {
  const { definition } = monitor
  const origin = { ...from, revision: revisionOf(definition) }
  const as = (state: PlacedMonitor["state"], change: string | null = null) => ({ ...monitor, origin, state, change })
  const found = existing.get(definition.id)
  if (found === undefined) return as("new")
  const before = found.origin
  const lost = onlyIn(found.definition, [definition.selector, before?.values ?? null])
  const change = changeOf(found.definition, definition, lost)
  if (before === undefined) return as(change === null ? "exists" : "differs", change)
  // Contracts that share an owner must not take turns in rewriting its monitor. The owner itself takes it over.
  const mayRewrite =
    before.address === from.address
      ? before.preset === from.preset
      : change !== null && namedBy(definition.id, definition).includes(from.address.toLowerCase())
  // The monitors of a list's payments belong to no address, and the user must learn that other values did not reach them.
  if (!mayRewrite) return isOfPayments(from) && change !== null ? as("differs", change) : as("exists")
  if (before.isEdited)
    return change === null || before.revision === origin.revision ? as("exists") : as("differs", change)
  // An inspection that found less than the last one must not make a monitor blind.
  if (lost.length > 0) return as("differs", change)
  return as(change === null && meaningOf(before.values) === meaningOf(from.values) ? "exists" : "improved", change)
}
