/*
 * Warns of the changes by which a payment monitor misses payments: it loses a token, or an edit takes an address from it
 * or changes a limit. These apply at once, because a token may be exploited, and an edit may be a correction.
 *
 * For example, a network waits for 12 confirmations, and has read up to block 88 while the head is 100. Alice has paid DAI in
 * block 95. If DAI leaves the monitor now, she is not credited, so the warning names the blocks 89 to 100 and their backfill.
 */
import { Effect } from "effect"
import { firstFew } from "../../base/text.ts"
import { type Cursor, nextOf } from "../../model/cursor.ts"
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
  outlineOf,
  paymentScopeOf,
} from "../warnings/payment-monitor.ts"
import { type PaymentRisk, paymentRisks } from "../warnings/payment-risks.ts"
import { namedMonitors } from "../warnings/rules.ts"
import { ledgersOf, type Surroundings } from "../warnings/warnings.ts"
import { addressesDroppedByEdit, allowListsOf, listsOfFilter } from "./dropped-addresses.ts"

export interface Parts extends Surroundings {
  readonly storage: Storage["Service"]
  /** Tells a network's last known head, if this process reads it. */
  readonly activity: (network: string) => { readonly head: Cursor | null } | undefined
}

/** Addresses or tokens that a monitor no longer accepts, or the new limits in its predicate. */
interface Loss {
  readonly monitor: MonitorEntry
  readonly kind: "address" | "token" | "limit"
  /** The list that tokens leave, or null if the monitor was edited or pruned. */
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

/** The losses of the payment monitors that keep using a list from which tokens are removed. */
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
    return keepsList && isListOfTokens(parts, monitor, list) ? [{ monitor, kind: "token", list, values }] : []
  })
}

const limitsOf = ({ stored }: MonitorEntry): ReadonlySet<string> =>
  new Set(outlineOf(stored.definition).comparisons.flatMap(({ text, isLimit }) => (isLimit ? [text] : [])))

const lossesByEdit = Effect.fnUntraced(function* (
  parts: Parts,
  lists: ReadonlyArray<ListChange>,
  before: MonitorEntry,
  after: MonitorEntry,
) {
  const losses: Array<Loss> = []
  const format = addressFormatOf(parts.plugins, networkOf(parts, before))
  if (format === undefined || before.stored.matchRevision === after.stored.matchRevision) return losses
  const limits = [...limitsOf(after).difference(limitsOf(before))]
  if (limits.length > 0) losses.push({ monitor: before, kind: "limit", list: null, values: limits })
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

/** Names the blocks that a network will read with the change, although they may be mined already. */
const waitingBlocks = ({ activity }: Parts, network: string, from: number | null): string => {
  const head = activity(network)?.head?.primary
  if (from === null) return `the blocks that network "${network}" has not read yet`
  return head !== undefined && head >= from
    ? `the blocks ${from} to ${head}, which were still waiting on network "${network}"`
    : `the blocks from ${from} on, which network "${network}" had not read yet`
}

/** The warning about one loss, which these monitors of one network share. */
const lossText = (parts: Parts, losses: ReadonlyArray<Loss>, from: number | null): string => {
  const { monitor, kind, list, values } = losses[0]!
  const network = networkOf(parts, monitor)
  const format = addressFormatOf(parts.plugins, network)
  const shown = firstFew(values, MAX_SHOWN, (value) => {
    const address = format?.parse(value) ?? null
    return address === null ? value : format!.format(address)
  })
  const commands = losses.map((loss) => backfillCommand(parts, loss.monitor.stored.definition, from))
  const backfill = firstFew(commands, MAX_SHOWN)
  const monitors = namedMonitors(losses.map((loss) => idOf(loss.monitor)))
  const blocks = waitingBlocks(parts, network.id, from)
  if (kind === "limit")
    return `the limit ${shown} of ${monitors} applies at once, also in ${blocks}. If it drops payments that you owe, undo it and run ${backfill}`
  const subject = `${monitors} no longer ${losses.length === 1 ? "watches" : "watch"}`
  const isSingle = values.length === 1
  const pronoun = isSingle ? "it" : "them"
  const remedy = `To get such payments, put ${pronoun} back and run ${backfill}`
  if (kind === "address")
    return `${subject} ${shown}, so payments to ${pronoun} are not credited, also in ${blocks}. ${remedy}. An address that leaves a list loses none, so keep addresses in one`
  const origin = list === null ? "" : ` of list "${list}"`
  return `${subject} the ${isSingle ? "token" : "tokens"} ${shown}${origin}, so payments in ${pronoun} are not credited, also in ${blocks}. ${remedy}`
}

/** Says how a change puts payments at risk, both by itself and by its definitions. Call it before the change is stored. */
export const risksOfChange = Effect.fnUntraced(function* (parts: Parts, set: CheckedSet, deleted: Deleted) {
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
  const harmful = losses.filter(({ monitor, kind }) => kind === "token" || networkWaits(parts, monitor))
  const groups = Map.groupBy(harmful, ({ monitor, kind, list, values }) =>
    JSON.stringify([networkOf(parts, monitor).id, kind, list, values.length, values.slice(0, MAX_SHOWN)]),
  )
  for (const group of groups.values()) {
    const { monitor, kind } = group[0]!
    const from = yield* firstUnreadBlock(parts, networkOf(parts, monitor).id)
    // A limit that is tuned before the network has read anything is part of the setup.
    if (from !== null || kind !== "limit") texts.push(lossText(parts, group, from))
  }
  const ofLosses = texts.map((text): PaymentRisk => ({ level: "Warn", text }))
  return [...ofLosses, ...paymentRisks(parts, set, deleted)]
})
