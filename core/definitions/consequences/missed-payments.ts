/*
 * Warns of the changes by which a payment monitor misses payments: it loses an address or a token, or it is disabled.
 *
 * For example, a network waits for 12 confirmations, and has read up to block 88 while the head is 100. Alice has paid in
 * block 95. If her address leaves the list now, block 95 is read without it, and she is never credited.
 */
import { Effect } from "effect"
import { firstFew } from "../../base/text.ts"
import { nextOf } from "../../model/cursor.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { Storage } from "../../storage/storage.ts"
import { idOf, type MonitorEntry } from "../catalog/monitor-table.ts"
import { networkWaitOf } from "../catalog/network-plugin.ts"
import type { CheckedSet } from "../check/definitions.ts"
import type { Deleted } from "../seeds/prune.ts"
import {
  addressFormatOf,
  includesPayment,
  isEnabledPaymentMonitor,
  paymentScopeOf,
} from "../warnings/payment-monitor.ts"
import { type PaymentRisk, paymentRisks } from "../warnings/payment-risks.ts"
import { namedMonitors } from "../warnings/rules.ts"
import { ledgersOf, type Surroundings } from "../warnings/warnings.ts"
import { addressesDroppedByEdit, allowListsOf, listsOfFilter } from "./dropped-addresses.ts"

interface Parts extends Surroundings {
  readonly storage: Storage["Service"]
}

/** Addresses or tokens that a monitor no longer accepts. */
interface Loss {
  readonly monitor: MonitorEntry
  readonly kind: "address" | "token"
  /** The list that they leave, or null if the monitor was edited or pruned. */
  readonly list: string | null
  readonly values: ReadonlyArray<string>
}

/** How many addresses and commands one warning shows. */
const MAX_SHOWN = 5

const networkOf = ({ catalog }: Parts, { stored }: MonitorEntry) =>
  catalog.networks.get(stored.definition.network)!.definition

const scopeOf = (parts: Parts, entry: MonitorEntry) => paymentScopeOf(parts.plugins, networkOf(parts, entry), entry)

/** Whether a monitor's network leaves mined blocks unread for a while. A sink's wait is no risk: its matches are stored. */
const networkWaits = (parts: Parts, entry: MonitorEntry): boolean =>
  networkWaitOf(parts.plugins, networkOf(parts, entry)) !== 0 || scopeOf(parts, entry)?.readsOnlyFinalized === true

const isListOfTokens = (parts: Parts, entry: MonitorEntry, list: string): boolean => {
  const filter = scopeOf(parts, entry)?.filters.find(({ role }) => role === "asset")
  return filter !== undefined && listsOfFilter({ entry, filter }).includes(list)
}

/** The losses of the payment monitors that keep using a list from which members are removed. */
const lossesByList = (
  parts: Parts,
  { id: list, remove }: ListChange,
  versionAfter: (before: MonitorEntry) => MonitorEntry | undefined,
): ReadonlyArray<Loss> => {
  const { catalog } = parts
  // A seed file also removes the values that have already left through the API.
  const values = remove.filter((value) => catalog.lists.all.get(list)?.has(value))
  if (values.length === 0) return []
  const monitors = [...catalog.monitors.values()].filter(isEnabledPaymentMonitor)
  return monitors.flatMap((monitor): ReadonlyArray<Loss> => {
    const after = versionAfter(monitor)
    const keepsList = after !== undefined && allowListsOf(monitor).has(list) && allowListsOf(after).has(list)
    if (!keepsList) return []
    return [{ monitor, kind: isListOfTokens(parts, monitor, list) ? "token" : "address", list, values }]
  })
}

const lossesByEdit = Effect.fnUntraced(function* (
  parts: Parts,
  lists: ReadonlyArray<ListChange>,
  before: MonitorEntry,
  after: MonitorEntry,
) {
  const losses: Array<Loss> = []
  const format = addressFormatOf(parts.plugins, networkOf(parts, before))
  if (format === undefined || before.stored.matchRevision === after.stored.matchRevision) return losses
  const filtersAfter = scopeOf(parts, after)?.filters ?? []
  for (const filter of scopeOf(parts, before)?.filters ?? []) {
    const filterAfter = filtersAfter.find(({ role }) => role === filter.role)
    if (filterAfter === undefined) continue
    const values = yield* addressesDroppedByEdit(
      parts.catalog,
      format,
      lists,
      { entry: before, filter },
      { entry: after, filter: filterAfter },
    )
    if (values.length > 0)
      losses.push({ monitor: before, kind: filter.role === "asset" ? "token" : "address", list: null, values })
  }
  return losses
})

/** The tokens that a monitor names in its selector, in their canonical form. Null if it may accept others too. */
const namedTokensOf = (parts: Parts, entry: MonitorEntry): ReadonlyArray<string> | null => {
  const addresses = scopeOf(parts, entry)?.filters.find(({ role }) => role === "asset")?.addresses
  if (addresses === undefined || "list" in addresses) return null
  const format = addressFormatOf(parts.plugins, networkOf(parts, entry))
  return addresses.flatMap((address) => format?.parse(address) ?? [])
}

/**
 * The tokens that leave with a pruned monitor while its network keeps other payment monitors. That happens when the last
 * token leaves `evmDeposits`, which then declares only the monitor of the coin.
 */
const lossesByPruning = (
  parts: Parts,
  monitor: MonitorEntry,
  remaining: ReadonlyArray<MonitorEntry>,
): ReadonlyArray<Loss> => {
  const siblings = remaining.filter(({ stored }) => stored.definition.network === monitor.stored.definition.network)
  const tokensOfSiblings = siblings.map((sibling) => namedTokensOf(parts, sibling))
  const isKept = (token: string) => tokensOfSiblings.some((tokens) => tokens === null || tokens.includes(token))
  const values = namedTokensOf(parts, monitor)?.filter((token) => !isKept(token)) ?? []
  return siblings.length === 0 || values.length === 0 ? [] : [{ monitor, kind: "token", list: null, values }]
}

/** The command that sends a monitor's ledgers what they lack. Without a block, the user must fill in a time. */
const backfillCommand = (parts: Parts, monitor: MonitorDefinition, from: number | null): string => {
  const sinks = ledgersOf(parts, monitor).map((sink) => ` --sink ${sink}`)
  return `\`blockwatcher backfill ${monitor.id} --from ${from ?? "TIME"}${sinks.join("")}\``
}

/** The first block that a network may still have to read, or null if it has not read any. */
const firstUnreadBlock = Effect.fnUntraced(function* ({ storage }: Parts, network: string) {
  const checkpoint = (yield* storage.pipeline(network))?.checkpoint ?? null
  return checkpoint === null ? null : nextOf(checkpoint)
})

/** The warning about one loss, which these monitors of one network share. */
const lossText = Effect.fnUntraced(function* (parts: Parts, losses: ReadonlyArray<Loss>) {
  const { monitor, kind, list, values } = losses[0]!
  const network = networkOf(parts, monitor)
  const format = addressFormatOf(parts.plugins, network)
  const shown = firstFew(values, MAX_SHOWN, (value) => {
    const address = format?.parse(value) ?? null
    return address === null ? value : format!.format(address)
  })
  const from = yield* firstUnreadBlock(parts, network.id)
  const commands = losses.map((loss) => backfillCommand(parts, loss.monitor.stored.definition, from))
  const backfill = firstFew(commands, MAX_SHOWN)
  const monitors = namedMonitors(losses.map((loss) => idOf(loss.monitor)))
  const subject = `${monitors} no longer ${losses.length === 1 ? "watches" : "watch"}`
  const origin = list === null ? "" : ` of list "${list}"`
  const isSingle = values.length === 1
  const pronoun = isSingle ? "it" : "them"
  if (kind === "token")
    return `${subject} the ${isSingle ? "token" : "tokens"} ${shown}${origin}, so payments in ${pronoun} are not credited, including those that are mined but not read yet. To get such payments, put ${pronoun} back and run ${backfill}`
  const prevention = list === null ? "keep addresses in a list, and remove them" : "remove addresses"
  return `${subject} ${shown}${origin}, so payments that are mined but still wait for confirmations on network "${network.id}" are never credited. To get them, put the ${isSingle ? "address" : "addresses"} back and run ${backfill}. To lose none, ${prevention} with changeList and afterHead: true`
})

/** Warns if a payment monitor is disabled or enabled again. It does not read the blocks in between by itself. */
const switchWarnings = Effect.fnUntraced(function* (parts: Parts, before: MonitorEntry, after: MonitorEntry) {
  const { definition } = after.stored
  const { id, network, enabled } = definition
  if (enabled === before.stored.definition.enabled) return []
  if (!enabled) {
    const backfill = backfillCommand(parts, definition, yield* firstUnreadBlock(parts, network))
    return [
      `monitor "${id}" misses all payments while it is disabled, and enabling it does not bring them back. Once it is enabled again, run ${backfill}`,
    ]
  }
  // The block at which it was disabled is not stored, but its last match cannot be later.
  const { any: lastMatch } = yield* parts.storage.lastMatches(network, id, "")
  const backfill = backfillCommand(parts, definition, lastMatch < 0 ? null : lastMatch)
  const hint = lastMatch < 0 ? ", with a TIME well before it was disabled" : ""
  return [`monitor "${id}" was disabled, and has missed the payments of that time. To get them, run ${backfill}${hint}`]
})

interface Options {
  /** Set if the caller has said whether its change of lists counts after the head. Removed addresses are then its choice. */
  readonly setsAfterHead?: boolean
}

/** Says how a change puts payments at risk, both by itself and by its definitions. Call it before the change is stored. */
export const risksOfChange = Effect.fnUntraced(function* (
  parts: Parts,
  set: CheckedSet,
  deleted: Deleted,
  { setsAfterHead = false }: Options = {},
) {
  const edited = new Map(set.monitors.map((entry) => [idOf(entry), entry]))
  /** A monitor after the change, if it keeps running on its network. A move to another has its own warnings. */
  const versionAfter = (before: MonitorEntry) => {
    const after = edited.get(idOf(before)) ?? before
    const { id, enabled, network } = after.stored.definition
    return enabled && network === before.stored.definition.network && !deleted.monitor.has(id) ? after : undefined
  }
  const texts: Array<string> = []
  const losses = set.lists.flatMap((change) => lossesByList(parts, change, versionAfter))
  for (const [id, after] of edited) {
    const before = parts.catalog.monitors.get(id)
    if (before === undefined || !includesPayment(before)) continue
    if (before.stored.definition.network === after.stored.definition.network)
      texts.push(...(yield* switchWarnings(parts, before, after)))
    if (before.stored.definition.enabled && versionAfter(before) !== undefined)
      losses.push(...(yield* lossesByEdit(parts, set.lists, before, after)))
  }
  const pruned = [...deleted.monitor]
    .flatMap((id) => parts.catalog.monitors.get(id) ?? [])
    .filter(isEnabledPaymentMonitor)
  if (pruned.length > 0) {
    const all = new Map([...parts.catalog.monitors, ...edited])
    const remaining = [...all.values()].filter(
      (entry) => isEnabledPaymentMonitor(entry) && !deleted.monitor.has(idOf(entry)),
    )
    losses.push(...pruned.flatMap((monitor) => lossesByPruning(parts, monitor, remaining)))
  }
  const harmful = losses.filter(
    ({ monitor, kind }) => kind === "token" || (!setsAfterHead && networkWaits(parts, monitor)),
  )
  const groups = Map.groupBy(harmful, ({ monitor, kind, list, values }) =>
    JSON.stringify([networkOf(parts, monitor).id, kind, list, values.length, values.slice(0, MAX_SHOWN)]),
  )
  for (const group of groups.values()) texts.push(yield* lossText(parts, group))
  const ofLosses = texts.map((text): PaymentRisk => ({ level: "Warn", text }))
  return [...ofLosses, ...paymentRisks(parts, set, deleted)]
})
