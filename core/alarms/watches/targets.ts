import { oncePerObject } from "../../base/shared-values.ts"
import type { WatchEntry, WatchTable } from "../../definitions/watches/watch-table.ts"
import { revisionOf } from "../../model/canonical.ts"
import type { WatchedAddress } from "../../model/watch.ts"
import { type Choices, choicesOf } from "./choices.ts"

/** A watched address, with all that its watch says about it. */
export interface WatchTarget extends WatchEntry {
  /** Its `addressKey`. */
  readonly key: string
  readonly choices: Choices
  /** The revision of `choices`. */
  readonly revision: string
  /** The revision of its `abi`; undefined if it has none. */
  readonly abiRevision: string | undefined
  /** The names that watches give to the addresses of its network, by their canonical form. */
  readonly labels: Readonly<Record<string, string>>
}

/** Hashes the ABI of an entry. ABIs are large, and targets are made again after each derivation, so it does that once. */
const abiRevisionOf = oncePerObject(({ abi }: WatchedAddress) => (abi === undefined ? undefined : revisionOf({ abi })))

const targetsIn = ({ addresses, all }: WatchTable): ReadonlyMap<string, ReadonlyArray<WatchTarget>> =>
  new Map(
    Array.from(
      Map.groupBy(addresses, ([, { network }]) => network),
      ([network, entries]) => {
        const labels = Object.fromEntries(
          entries.flatMap(([, { address, written }]) => (written.name ? [[address, written.name]] : [])),
        )
        const targets = entries.map(([key, entry]) => {
          const choices = choicesOf(all.get(entry.watch)!.definition, entry.written)
          return {
            ...entry,
            key,
            choices,
            revision: revisionOf(choices),
            abiRevision: abiRevisionOf(entry.written),
            labels,
          }
        })
        return [network, targets]
      },
    ),
  )

/** Gives the current targets by network. */
export const makeTargets = (watches: WatchTable) => {
  let known = { changes: 0, targets: targetsIn(watches) }
  return () => {
    if (known.changes !== watches.changes) known = { changes: watches.changes, targets: targetsIn(watches) }
    return known.targets
  }
}
