/*
 * Finds the definitions that put payments at risk, such as a signed webhook without `resets`. They are reported when a
 * change brings them about and at each start, but never as a fault, because each of them can be what the user wants.
 *
 * A risk that the user can accept by setting a key has the level Warn. The others have the level Info, because
 * `check --strict` would otherwise fail for good on a correct definition.
 */
import { Context, Effect, References } from "effect"
import { inWords } from "../../base/text.ts"
import { confirmationsOn } from "../../model/confirmations.ts"
import { levelsOf, type NetworkDefinition, type SinkDefinition } from "../../model/resource.ts"
import { isWebhook, lacksResets } from "../../model/webhook.ts"
import type { PaymentScope } from "../../plugin/contract/source.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import { idOf, type MonitorEntry } from "../catalog/monitor-table.ts"
import { networkWaitOrNull } from "../catalog/network-plugin.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { routingAfter } from "../consequences/lost-sinks.ts"
import { actionsOf, reportsPayments } from "./counted-once.ts"
import { acceptsStrangers, isEnabledPaymentMonitor, outlineOf, pathsOf, paymentScopeOf } from "./payment-monitor.ts"
import { namedMonitors } from "./rules.ts"
import type { Surroundings } from "./warnings.ts"

export interface PaymentRisk {
  readonly level: "Warn" | "Info"
  /** What can be lost, and how to prevent or repair that. */
  readonly text: string
}

interface Deletions {
  readonly route: ReadonlySet<string>
  readonly monitor?: ReadonlySet<string>
}

/** An enabled payment monitor with its network and sinks, as they are after a change. */
interface PaymentMonitor {
  readonly id: string
  readonly entry: MonitorEntry
  readonly network: NetworkDefinition
  readonly sinks: ReadonlyArray<SinkDefinition>
  readonly scope: PaymentScope | undefined
}

const namesOf = (monitors: ReadonlyArray<PaymentMonitor>): string => namedMonitors(monitors.map(({ id }) => id))

const webhookRisks = (sink: SinkDefinition, monitors: ReadonlyArray<PaymentMonitor>): ReadonlyArray<PaymentRisk> => {
  if (!lacksResets(sink)) return []
  const text = `sink "${sink.id}" gets the payments of ${namesOf(monitors)}, is signed, and has no \`resets\`. After you restore a backup, a payment that a reorg has dropped can stay credited. Set resets: true if its receiver handles resets, as \`receive\` does. Otherwise set resets: false, and run \`blockwatcher reconcile\` after each restore`
  return [{ level: "Warn", text }]
}

const anyTokenRisks = ({ id, entry, scope }: PaymentMonitor): ReadonlyArray<PaymentRisk> => {
  const token = scope?.filters.find(({ role }) => role === "asset")
  if (token === undefined || !acceptsStrangers(entry, token)) return []
  const text = `monitor "${id}" accepts every token, and anyone can create one, so a forged token's transfer is delivered as a payment. Name your tokens in the selector's \`${token.field.join(".")}\`, unless the receiver checks payment.asset itself`
  return [{ level: "Info", text }]
}

/** The comparisons of `payment.amount` in a monitor's predicate, as one text. It is empty if there are none. */
const amountTestOf = ({ stored }: MonitorEntry): string =>
  outlineOf(stored.definition)
    .comparisons.filter(({ fields }) => fields.has("payment.amount"))
    .map(({ text }) => text)
    .join()

/**
 * Whether a predicate tests the asset together with the amount, or by itself. A condition about something else does not
 * count: that of `solanaDeposits` reads the asset only to recognise the user's own transfers.
 */
const testsAsset = ({ entry, scope }: PaymentMonitor): boolean => {
  const token = scope?.filters.find(({ role }) => role === "asset")
  const assetFields = new Set(token === undefined ? ["payment.asset"] : pathsOf(token))
  return outlineOf(entry.stored.definition).conditions.some((fields) => {
    const readsOnlyAsset = fields.values().every((field) => field === "payment" || assetFields.has(field))
    return !fields.isDisjointFrom(assetFields) && (readsOnlyAsset || fields.has("payment.amount"))
  })
}

const haveSeveralAssets = (monitors: ReadonlyArray<PaymentMonitor>): boolean => {
  const assets = monitors.flatMap(({ scope }) => (scope === undefined ? [] : [scope.assets]))
  return assets.includes("several") || new Set(assets.flat()).size > 1
}

/**
 * Notes a test of the amount that applies to several assets. The monitors of a network that have the same test count
 * together, because `evmDeposits` gives its predicate to one monitor of the coin and one of tokens.
 */
const amountRisks = (sharing: ReadonlyArray<PaymentMonitor>): ReadonlyArray<PaymentRisk> => {
  const blind = sharing.filter((monitor) => !testsAsset(monitor))
  if (!haveSeveralAssets(blind)) return []
  const text = `the predicate of ${namesOf(blind)} tests payment.amount of several assets, and never tests payment.asset with it. Each asset has its own smallest unit, so a minimum that suits one can drop even large payments of another. Give each asset its own limit by testing payment.asset, and backfill if payments were dropped`
  return [{ level: "Info", text }]
}

/** Names the webhooks and actions of a monitor if all of them get its payments unconfirmed, and none has chosen that. */
const unconfirmedRecipients = ({ catalog, plugins }: Surroundings, monitor: PaymentMonitor): ReadonlyArray<string> => {
  const { id, network, sinks, scope } = monitor
  if (scope?.isPublicChain !== true || scope.readsOnlyFinalized || networkWaitOrNull(plugins, network) !== 0) return []
  // That is refused, or else a fault.
  if (scope.needsLedgerWait === true) return []
  const reachesActions = sinks.some((sink) => sink.id === OUTBOX_SINK)
  const actions = reachesActions ? actionsOf(catalog, id) : []
  // The actions are in another process, which knows whether they wait.
  if (reachesActions && actions.length === 0) return []
  const recipients = [
    ...sinks.filter(isWebhook).map((sink) => ({ name: `sink "${sink.id}"`, declared: sink.confirmations })),
    ...actions.map(({ name, confirmations, omitsConfirmations }) => ({
      name: `action "${name}"`,
      declared: omitsConfirmations === true && confirmations === 0 ? undefined : confirmations,
    })),
  ]
  // A recipient whose map lacks the network gets no match from there.
  const reached = recipients.filter(({ declared }) => confirmationsOn(declared, network.id) !== null)
  return reached.some(({ declared }) => declared !== undefined) ? [] : reached.map(({ name }) => name)
}

const unconfirmedRisks = (
  around: Surroundings,
  monitors: ReadonlyArray<PaymentMonitor>,
): ReadonlyArray<PaymentRisk> => {
  const exposed = monitors
    .map((monitor) => ({ monitor, recipients: inWords(new Set(unconfirmedRecipients(around, monitor))) }))
    .filter(({ recipients }) => recipients !== "")
  const groups = Map.groupBy(exposed, ({ monitor, recipients }) => `${monitor.network.id} ${recipients}`)
  return Array.from(groups.values(), (group) => {
    const { monitor, recipients } = group[0]!
    const names = namesOf(group.map((member) => member.monitor))
    const text = `network "${monitor.network.id}" has confirmations: 0, so the payments of ${names} reach ${recipients} from the newest block. A payment can then be credited and spent before a reorg drops it. Set confirmations on the network, or on the sink or action that credits. If that one should not wait, give it confirmations: 0`
    return { level: "Warn", text }
  })
}

/** Notes the actions that get every match of a payment. One that only sends a mail is right to, and no key can say so. */
const plainActionRisks = (
  { catalog }: Surroundings,
  monitors: ReadonlyArray<PaymentMonitor>,
): ReadonlyArray<PaymentRisk> => {
  const subscriptions = monitors
    .filter(({ entry, sinks }) => reportsPayments(entry) && sinks.some(({ id }) => id === OUTBOX_SINK))
    .flatMap((monitor) => actionsOf(catalog, monitor.id).map((action) => ({ action, monitor })))
    .filter(({ action }) => action.standing !== true)
  return Array.from(
    Map.groupBy(subscriptions, ({ action }) => action.name),
    ([action, group]) => {
      const names = namesOf(group.map(({ monitor }) => monitor))
      const text = `action "${action}" takes the payments of ${names}, but Action.make and Action.async run for every match. It can credit a payment twice if two monitors report it, or after a reorg. If it credits payments, define it with Action.whileStanding, which applies each payment once and reverts it after a reorg`
      return { level: "Info", text }
    },
  )
}

/** The risks that a change brings about or edits. Call it before the change reaches the catalog. */
export const paymentRisks = (
  around: Surroundings,
  change: Partial<CheckedSet>,
  deleted: Deletions,
): ReadonlyArray<PaymentRisk> => {
  const { catalog, plugins } = around
  const edited = new Map(change.monitors?.map((entry) => [idOf(entry), entry]))
  const editedSinks = new Map(change.sinks?.map(({ definition }) => [definition.id, definition]))
  const editedNetworks = new Map(change.networks?.map(({ definition }) => [definition.id, definition]))
  const editsRoutes = (change.routes?.length ?? 0) + deleted.route.size > 0
  const editsShared = editsRoutes || editedSinks.size + editedNetworks.size > 0
  // Looking at thousands of monitors is slow, and most changes concern no payments.
  if (!editsShared && !edited.values().some(isEnabledPaymentMonitor)) return []

  const unedited = [...catalog.monitors.values()].filter(
    (entry) => isEnabledPaymentMonitor(entry) && !edited.has(idOf(entry)),
  )
  const entries = [...edited.values().filter(isEnabledPaymentMonitor), ...unedited].filter(
    (entry) => deleted.monitor?.has(idOf(entry)) !== true,
  )
  if (entries.length === 0) return []

  const { routes, concerned } = routingAfter(catalog, change, deleted.route)
  const editedOrRerouted = new Set(concerned.map(({ id }) => id))
  const describe = (entry: MonitorEntry): PaymentMonitor => {
    const { definition } = entry.stored
    const network = editedNetworks.get(definition.network) ?? catalog.networks.get(definition.network)!.definition
    const sinkIds = new Set(levelsOf(definition).flatMap((level) => routes.of(level)))
    const sinks = [...sinkIds].flatMap((id) => editedSinks.get(id) ?? around.sinks.get(id)?.definition ?? [])
    return { id: definition.id, entry, network, sinks, scope: paymentScopeOf(plugins, network, entry) }
  }
  const monitors = entries.filter((entry) => editsShared || edited.has(idOf(entry))).map(describe)

  const deliveries = monitors.flatMap((monitor) =>
    monitor.sinks
      .filter((sink) => editedOrRerouted.has(monitor.id) || editedSinks.has(sink.id))
      .map((sink) => ({ sink, monitor })),
  )
  const ofWebhooks = [...Map.groupBy(deliveries, ({ sink }) => sink)].flatMap(([sink, group]) =>
    webhookRisks(
      sink,
      group.map(({ monitor }) => monitor),
    ),
  )

  const withAmountTest = entries.filter((entry) => amountTestOf(entry) !== "")
  const byAmountTest = Map.groupBy(
    withAmountTest,
    (entry) => `${entry.stored.definition.network} ${amountTestOf(entry)}`,
  )
  const ofAmounts = [...byAmountTest.values()]
    .filter((group) => group.some((entry) => edited.has(idOf(entry))))
    .flatMap((group) => amountRisks(group.map(describe)))

  const ofTokens = monitors.filter(({ id }) => edited.has(id)).flatMap(anyTokenRisks)

  const ofActions = plainActionRisks(
    around,
    monitors.filter(({ id }) => editedOrRerouted.has(id)),
  )

  const mayWaitLess = ({ id, network, sinks }: PaymentMonitor) =>
    editedOrRerouted.has(id) || editedNetworks.has(network.id) || sinks.some((sink) => editedSinks.has(sink.id))
  return [
    ...unconfirmedRisks(around, monitors.filter(mayWaitLess)),
    ...ofWebhooks,
    ...ofAmounts,
    ...ofTokens,
    ...ofActions,
  ]
}

/** The risks of all stored definitions. */
export const storedPaymentRisks = (around: Surroundings): ReadonlyArray<PaymentRisk> => {
  const monitors = [...around.catalog.monitors.values()].filter(isEnabledPaymentMonitor)
  return paymentRisks(around, { monitors }, { route: new Set() })
}

/** Set by `check`, which shows the risks of the level Info although it hides all other lines of that level. */
export const AlwaysLogsRisks = Context.Reference<boolean>("blockwatcher/AlwaysLogsRisks", { defaultValue: () => false })

export const logPaymentRisks = Effect.fnUntraced(function* (risks: ReadonlyArray<PaymentRisk>) {
  const logging = Effect.forEach(risks, ({ level, text }) => Effect.logWithLevel(level)(text))
  yield* (yield* AlwaysLogsRisks) ? Effect.provideService(logging, References.MinimumLogLevel, "Info") : logging
})
