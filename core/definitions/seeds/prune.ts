import { firstFew } from "../../base/text.ts"
import type { Problem } from "../../model/problem.ts"
import { pluralOf, RESOURCE_KINDS, type ResourceKind } from "../../model/resource.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { Rule } from "../catalog/routing.ts"
import { storedIds } from "../catalog/stored-definitions.ts"
import type { CheckedSet, CurrentDefinitions } from "../check/definitions.ts"
import { mayUseList, usersAmong } from "../check/lists.ts"
import { peersOf } from "../check/peers.ts"
import { isHostDefinition } from "../sinks/host-sink.ts"
import { paymentLedgersOf } from "../warnings/ledgers.ts"
import { idOf } from "./check.ts"
import type { Seed } from "./read.ts"

/** The ids of resources that are deleted together. */
export type Deleted = Readonly<Record<ResourceKind, ReadonlySet<string>>>

export const deletedBy = (idsOf: (kind: ResourceKind) => ReadonlySet<string>) =>
  Object.fromEntries(RESOURCE_KINDS.map((kind) => [kind, idsOf(kind)])) as Deleted

export const NOTHING_DELETED = deletedBy(() => new Set())

export interface PruneOptions {
  /** Deletes the resources that the files lack, except lists. */
  readonly prune?: boolean
  /** Deletes the lists that the files lack. */
  readonly pruneLists?: boolean
}

const MAX_NAMES = 10

const HANDED_OVER = "a watch may take them over; the next pruning deletes those that it does not"

const UNREAD_PAYMENTS =
  "a pruned or edited monitor may have payments in unread blocks, which must be set aside; prune again once those are read and decided"

/**
 * What pruning deletes, and a warning about each kind of resource that it keeps although the seeds lack it.
 *
 * @param mayBeDerived whether a watch among the seeds may derive a stored monitor
 */
export const prunedBy = (
  current: CurrentDefinitions,
  seeds: ReadonlyArray<Seed>,
  { prune = false, pruneLists = false }: PruneOptions,
  now: number,
  mayBeDerived: (monitor: string) => boolean,
) => {
  const { catalog, sinks } = current
  const seeded = new Map(seeds.filter(({ kind }) => kind === "monitor").map((seed) => [idOf(seed), seed.input]))
  const ledgers = [...(prune || pruneLists ? catalog.monitors.values() : [])]
    .filter((entry) => paymentLedgersOf(current, entry).length > 0)
    .map((entry) => ({ entry, seed: seeded.get(entry.stored.definition.id) }))
  const losesList = (list: string) =>
    ledgers.some(
      ({ entry, seed }) =>
        mayUseList(entry.stored.definition, list) && (seed === undefined ? prune : !mayUseList(seed, list)),
    )
  const losesMonitor = (network: string) =>
    ledgers.some(({ entry, seed }) => seed === undefined && entry.stored.definition.network === network)
  const reasonToKeep = (kind: ResourceKind, id: string): string | null => {
    if (kind === "list" && !pruneLists) return "lists are pruned only on request (--prune-lists)"
    if (kind === "list") return losesList(id) ? UNREAD_PAYMENTS : null
    if (kind === "network") return losesMonitor(id) ? UNREAD_PAYMENTS : null
    // Otherwise a deployment would wake whoever silenced an alert.
    if (kind === "silence") return catalog.seeds.fileOf(kind, id) === null ? "no seed file defined them" : null
    if (kind === "monitor") return mayBeDerived(id) ? HANDED_OVER : null
    if (kind !== "sink") return null
    const { definition } = sinks.get(id)!
    return definition.module === OUTBOX_SINK || isHostDefinition(definition)
      ? "they belong to an embedding program"
      : null
  }
  const warnings: Array<string> = []
  const handedOver: Array<string> = []
  const deletedOf = (kind: ResourceKind): ReadonlySet<string> => {
    if (!prune && !(pruneLists && kind === "list")) return new Set()
    const defined = new Set(seeds.filter((seed) => seed.kind === kind).map(idOf))
    const lacking = storedIds(current, kind, now).filter(
      (id) => !defined.has(id) && !(kind === "monitor" && catalog.watches.isDerived(id)),
    )
    const byReason = Map.groupBy(lacking, (id) => reasonToKeep(kind, id))
    for (const [reason, ids] of byReason) {
      if (reason !== null) warnings.push(`these ${pluralOf(kind)} stay, because ${reason}: ${firstFew(ids, MAX_NAMES)}`)
    }
    for (const id of byReason.get(HANDED_OVER) ?? []) handedOver.push(id)
    const hasWatches = seeds.some((seed) => seed.kind === "watch")
    if (kind === "monitor" && defined.size === 0 && !hasWatches && catalog.monitors.size > 0) {
      warnings.push("the folder has no monitors, so pruning deletes them all and nothing is watched any more")
    }
    return new Set(byReason.get(null))
  }
  return { deleted: deletedBy(deletedOf), handedOver, warnings }
}

/** A problem for each deleted resource that is still used once a set is stored. */
export const usesOfDeleted = (
  { catalog }: CurrentDefinitions,
  set: CheckedSet,
  deleted: Deleted,
  now: number,
): ReadonlyArray<Problem> => {
  if (deleted.network.size + deleted.sink.size + deleted.list.size === 0) return []
  const remaining = <A>(kind: ResourceKind, all: ReadonlyArray<A>, idIn: (one: A) => string): ReadonlyArray<A> =>
    [...new Map(all.map((one) => [idIn(one), one]))].flatMap(([id, one]) => (deleted[kind].has(id) ? [] : [one]))
  const monitors = remaining(
    "monitor",
    [...catalog.monitors.values(), ...set.monitors],
    ({ stored }) => stored.definition.id,
  )
  const uses: Array<{ readonly used: string; readonly user: string }> = []
  const note = (user: string, kind: ResourceKind, ids: ReadonlyArray<string> = []) => {
    for (const id of ids) if (deleted[kind].has(id)) uses.push({ used: `${kind} "${id}"`, user })
  }
  for (const entry of monitors) {
    const { id, network, sinks } = entry.stored.definition
    note(`monitor ${id}`, "network", [...new Set([network, ...peersOf(entry)])])
    note(`monitor ${id}`, "sink", sinks)
  }
  const rules = {
    route: [...catalog.routes.all.values(), ...set.routes],
    silence: [...catalog.silencesAt(now), ...set.silences],
  }
  for (const kind of ["route", "silence"] as const) {
    const all = rules[kind].map(({ definition }): Rule => definition)
    for (const { id, sinks } of remaining(kind, all, (rule) => rule.id)) note(`${kind} ${id}`, "sink", sinks)
  }
  const watches = [...catalog.watches.all.values(), ...set.watches].map(({ definition }) => definition)
  for (const { id, addresses } of remaining("watch", watches, (watch) => watch.id))
    note(`watch ${id}`, "network", [...new Set(addresses.map(({ network }) => network))])
  const usersOf = usersAmong(catalog, monitors)
  for (const list of deleted.list) for (const id of usersOf(list).monitors) note(`monitor ${id}`, "list", [list])
  return [...Map.groupBy(uses, ({ used }) => used)].map(([used, same]) => {
    const users = firstFew(
      same.map(({ user }) => user),
      MAX_NAMES,
    )
    return { path: "", message: `${used} cannot be pruned: it is used by ${users}; add its file, or stop using it` }
  })
}
