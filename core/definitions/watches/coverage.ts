/*
 * Coverage begins when a watch is stored, although its monitors are derived later. So the transaction that stores a watch
 * also stores, in the derivation of each address, where the chain was when that address was added or its presets were
 * edited. The deriver turns that into the `since` of each new monitor, which then judges the primaries after it.
 */
import { Record } from "effect"
import { canonicalJson } from "../../model/canonical.ts"
import { addressKey, type Derivation, emptyDerivation, type PresetChoices } from "../../model/watch.ts"
import type { StoredWatch } from "../../storage/stored.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { entriesOf, type WatchEntry, type WatchTable } from "./watch-table.ts"

/** An address that a change adds to the watches, or whose presets it edits. */
export interface CoverageChange extends WatchEntry {
  readonly isAdded: boolean
  /** The choices of its watch, and its own. */
  readonly choices: readonly [PresetChoices, PresetChoices]
}

/** Where a network was when a watch was stored. */
export interface ChainPosition {
  /** Its newest primary; null if no node told it in time. */
  readonly head: number | null
  /** The last primary that it had read; null if there is none. */
  readonly read: number | null
}

const choicesIn = ({ definition }: StoredWatch, { written }: WatchEntry): CoverageChange["choices"] => [
  definition.presets ?? {},
  written.presets ?? {},
]

export const coverageChangesOf = (
  table: WatchTable,
  watches: ReadonlyArray<StoredWatch>,
): ReadonlyArray<CoverageChange> =>
  watches.flatMap((watch) =>
    entriesOf(watch).flatMap((entry) => {
      const before = table.addresses.get(addressKey(entry))
      const choices = choicesIn(watch, entry)
      const isSame = before && canonicalJson(choicesIn(table.all.get(before.watch)!, before)) === canonicalJson(choices)
      return isSame ? [] : [{ ...entry, isAdded: before === undefined, choices }]
    }),
  )

/**
 * Returns an address's derivation with the primary after which a change of its watch must be covered. Of several edits
 * that wait, the first counts.
 */
export const withCoverageStart = (
  table: WatchTable,
  change: CoverageChange,
  { head, read }: ChainPosition,
  now: number,
): Derivation => {
  if (change.isAdded) {
    const [ofWatch, ofAddress] = change.choices
    const presets = Record.map({ ...ofWatch, ...ofAddress }, (choice) => choice !== false)
    return { ...emptyDerivation(change), added: { at: now, head, presets } }
  }
  const derivation = table.derivations.get(addressKey(change)) ?? emptyDerivation(change)
  const editedAfter = derivation.editedAfter ?? head ?? read
  return editedAfter === null ? derivation : { ...derivation, editedAfter }
}

/** The primary after which a derived monitor must judge, as long as it has not taken effect. */
export const sinceOf = ({ monitors, watches }: Catalog, monitor: string): number | undefined =>
  monitors.get(monitor)?.effectiveFrom === null ? watches.sinceOf(monitor) : undefined
