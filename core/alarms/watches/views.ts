import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { WatchedAddressView, WatchView } from "../../definitions/views.ts"
import { entriesOf, type WatchEntry } from "../../definitions/watches/watch-table.ts"
import { revisionOf } from "../../model/canonical.ts"
import { addressKey } from "../../model/watch.ts"
import type { StoredWatch } from "../../storage/stored.ts"
import { leftAlone, leftAloneText } from "./adoption.ts"
import { choicesOf } from "./choices.ts"
import { type State, stateOf } from "./state.ts"

const presetsOf = ({ monitors, heldBack, widened }: State) =>
  Object.fromEntries(
    [...Object.values(monitors).map(({ preset }) => preset), ...heldBack.presets].map((name) => [
      name,
      widened[name] ?? {},
    ]),
  )

const heldUntilOf = ({ monitors }: State): number | null => {
  const ends = Object.values(monitors).flatMap(({ wait }) => wait?.atMost ?? [])
  return ends.length === 0 ? null : Math.max(...ends)
}

const addressView = (catalog: Catalog, watch: StoredWatch, entry: WatchEntry): WatchedAddressView => {
  const derivation = catalog.watches.derivations.get(addressKey(entry))
  const { summary = null, inspectedAt = null, monitors = [], problems = [], notes = [] } = derivation ?? {}
  // An address that may be a mistake is still watched as its watch says.
  const { doubts = [], errors = [] } = Object.groupBy(problems, ({ code }) =>
    code === "address_doubtful" ? "doubts" : "errors",
  )
  const control = stateOf(derivation).profile?.control ?? null
  return {
    ...entry.written,
    summary,
    inspectedAt,
    error: errors.map(({ text }) => text).join("; ") || null,
    problems,
    notes: [
      ...doubts.map(({ text }) => `Check the address and its network: ${text}.`),
      ...notes,
      ...(derivation ? leftAlone(derivation) : []).map((id) => leftAloneText(catalog, id)),
    ],
    deriving: stateOf(derivation).choices !== revisionOf(choicesOf(watch.definition, entry.written)),
    heldUntil: heldUntilOf(stateOf(derivation)),
    derivedPresets: presetsOf(stateOf(derivation)),
    usualPresets: stateOf(derivation).usual,
    hasController: control === null ? null : control.length > 0,
    monitors,
  }
}

export const watchView = (catalog: Catalog, stored: StoredWatch): WatchView => ({
  ...stored.definition,
  addresses: entriesOf(stored).map((entry) => addressView(catalog, stored, entry)),
  revision: stored.revision,
})
