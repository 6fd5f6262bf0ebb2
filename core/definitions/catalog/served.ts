/* Finds the watches and addresses by which a silence selects a monitor. */
import type { Served } from "../../model/match-index.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"
import type { DerivingAddress } from "../watches/watch-table.ts"
import { stringsOf } from "./monitor-search.ts"

/** The addresses that a monitor is about, in their canonical form. */
const subjectsOf = (plugin: SourcePlugin, { id, selector }: MonitorDefinition): ReadonlyArray<string> => {
  const texts = stringsOf(plugin.subjectsIn?.(selector, id) ?? plugin.watchedIn?.(selector) ?? selector)
  return texts.flatMap((text) => plugin.address.parse(text) ?? [])
}

const groups = (...all: ReadonlyArray<ReadonlyArray<string>>) => all.filter(({ length }) => length > 0)

/**
 * The watches and addresses that a monitor serves: its subjects, and the watched addresses that derive it. So the
 * monitor of an owner that two contracts share is silenced with the owner or with both contracts, but not with one.
 */
export const servedBy = (
  monitor: MonitorDefinition,
  owners: ReadonlyArray<DerivingAddress>,
  plugin: SourcePlugin | undefined,
): Served => {
  const subjects = plugin === undefined ? [] : subjectsOf(plugin, monitor)
  const own = owners.filter(({ address }) => subjects.includes(address))
  const addresses = groups(
    subjects,
    owners.map(({ address }) => address),
  )
  return {
    watches: groups(...[own, owners].map((some) => some.map(({ watch }) => watch))),
    addresses: addresses.map((group) => group.map((address) => plugin?.address.format(address) ?? address)),
  }
}
