/*
 * Tells whether a current monitor selects a payment that another definition has matched, from the match's JSON alone. So it
 * needs no node, and also works for the monitors of other networks. The source judges the selector with the hooks that it
 * has for tests of monitors. A monitor that cannot be judged does not select the payment, which is then set aside.
 */
import { Effect, Equal, Predicate, Result } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
import type { MonitorEntry } from "../../definitions/catalog/monitor-table.ts"
import { decodedConfigOf, pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { readSelector } from "../../definitions/compile/monitor.ts"
import { paymentLedgersOf, recipientListsOf } from "../../definitions/warnings/ledgers.ts"
import { mayKeepLedger } from "../../definitions/warnings/warnings.ts"
import type { Timeline } from "../../flow/lists/list.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { interestOf } from "../../flow/pipeline/interest-versions.ts"
import { passes } from "../../flow/pipeline/matcher.ts"
import type { PaymentJudge } from "../../flow/pipeline/monitors.ts"
import { readFields } from "../../history/tests/fields.ts"
import { isAfter } from "../../model/cursor.ts"
import type { FieldType } from "../../model/fields.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { FEED_LEDGER } from "../../model/set-aside.ts"
import type { Match } from "../../model/sink-event.ts"
import { guardTestEvents } from "../../plugin/guard/test-events.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { NewMatch } from "../../rules/gates/emission.ts"
import type { UnselectedPayment } from "../../storage/operations/set-aside/unconfirmed.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

type Payment = Pick<NewMatch, "monitor" | "cursor" | "time" | "payload"> & Partial<Pick<NewMatch, "revision">>

/** Leaves out what another definition has included, and this one does not know. */
const withKnownFields = (type: FieldType, json: unknown): unknown => {
  if (type.kind === "list" && Array.isArray(json)) return json.map((item) => withKnownFields(type.items, item))
  if (type.kind !== "record" || type.forms !== undefined || !Predicate.isObject(json)) return json
  const known = Object.entries(type.fields).filter(([name]) => Object.hasOwn(json, name))
  return Object.fromEntries(known.map(([name, field]) => [name, withKnownFields(field, json[name])]))
}

/** The factories that a monitor's selector names, by the key that holds each. */
const factoriesOf = ({ selector }: MonitorDefinition) =>
  Object.entries(selector).filter(([, value]) => Predicate.hasProperty(value, "factory"))

export const makePaymentJudge = Effect.gen(function* () {
  const around = yield* SupervisedNetwork
  const { catalog } = around
  const { network, storage } = yield* OwnedNetwork
  const plugins = yield* Plugins

  const readerOf = oncePerObject(({ stored: { definition } }: MonitorEntry) => {
    const source = catalog.networks.get(definition.network)!.definition
    const plugin = pluginOfNetwork(plugins, source)
    const shape = plugin && Result.getOrUndefined(readSelector(plugin, definition.selector))?.shape
    const config = plugin && Result.getOrUndefined(decodedConfigOf(plugin, source))
    return plugin && shape && { shape, config, hooks: guardTestEvents(plugin) }
  })

  /** The definition that has found a payment, if it is still known. */
  const finderOf = Effect.fnUntraced(function* ({ monitor, revision }: Payment) {
    const current = catalog.monitors.get(monitor)?.stored
    if (current?.matchRevision === (revision ?? current?.matchRevision)) return current?.definition
    const ended = yield* storage.allEndedDefinitions(network)
    return ended.find((one) => one.definition.id === monitor && one.revision === revision)?.definition
  })

  const selects = Effect.fnUntraced(
    function* (entry: MonitorEntry, payment: Payment, timeline: Timeline) {
      const reader = readerOf(entry)
      if (reader === undefined || Result.isFailure(entry.active)) return false
      const { shape, config, hooks } = reader
      const { compiled } = entry.active.success
      const { cursor, time, payload } = payment
      const { event } = JSON.parse(payload) as Match
      const written = withKnownFields(shape.fields, event) as Match["event"]
      const place = { primary: cursor.primary, index: 0, time: time ?? 0, earlier: [] }
      const tested = { written, interest: interestOf(entry.active.success), config, ...place }
      const defaults = yield* hooks.defaults(tested)
      if ("problems" in defaults || (defaults.fields["kind"] ?? event["kind"]) !== event["kind"]) return false
      // The hooks take any contract for one of a factory's, so that holds only if the same factory has led to the payment.
      if (defaults.fields["factory"] !== undefined) {
        const finder = yield* finderOf(payment)
        if (finder === undefined || !Equal.equals(factoriesOf(finder), factoriesOf(entry.stored.definition)))
          return false
      }
      const fields = yield* Effect.fromResult(readFields(shape, written, [defaults.fields]))
      if (yield* hooks.miss(fields, tested)) return false
      const isHit = () => passes(compiled, fields, payment, timeline)
      return isHit() && compiled.lists?.decidingDoubt(true, isHit)?.code !== "no_longer_selected"
    },
    Effect.orElseSucceed(() => false),
  )

  /** The other monitors of these networks that select a payment for a ledger. The feed counts only if it is a ledger of both. */
  const othersSelecting = (networks: ReadonlyArray<string>, payment: Payment, isFeed: boolean) => {
    const marks = catalog.lists.marksOf(network)
    // Only the owner of a network knows its heads, but this one has copies of the marks of its chain's recipients.
    const ofSiblings = { addsFrom: marks.addsFrom, removesFrom: marks.removesFrom }
    const entries = networks.flatMap((id) => [...(catalog.totals.get(id)?.payments ?? [])])
    return Effect.filter(entries, (entry) => {
      const { id, network: on } = entry.stored.definition
      const hasLedger = paymentLedgersOf(around, entry).some((ledger) => isFeed || ledger !== FEED_LEDGER)
      if (!hasLedger || (on === network && id === payment.monitor)) return Effect.succeed(false)
      return selects(entry, payment, on === network ? marks : ofSiblings)
    })
  }

  /** Whether a monitor's current definition has read a payment's block, or will. Another process may run it. */
  const covers = Effect.fnUntraced(function* ({ stored: { definition } }: MonitorEntry, { cursor }: Payment) {
    const progress = (yield* storage.monitorProgress([definition.network])).find(({ id }) => id === definition.id)
    const from = progress?.effectiveFrom ?? (yield* storage.pipeline(definition.network))?.committed
    return from != null && isAfter(cursor, from)
  })

  const ownOf = (monitor: string) => {
    const entry = catalog.monitors.get(monitor)
    return entry?.stored.definition.network === network ? entry : undefined
  }

  const monitorOf: PaymentJudge["monitorOf"] = (monitor) => {
    const entry = ownOf(monitor)
    const ledgers = entry === undefined ? [] : paymentLedgersOf(around, entry)
    if (entry === undefined || ledgers.length === 0) return undefined
    return { recipientLists: recipientListsOf(entry), ledgers }
  }

  const judge: PaymentJudge = {
    mayKeep: (recipient) => mayKeepLedger(around, recipient),
    siblings: () => catalog.siblingsOf(network),
    monitorOf,
    historyOf: (address, recipientLists) =>
      recipientLists.flatMap((id) => {
        const list = catalog.lists.get(id)
        return list.history(list.values.indexOf(address))
      }),

    askOthers: Effect.fnUntraced(function* (match, includesOwnNetwork = false) {
      const { doubt, monitor } = match
      if (doubt === undefined || doubt.code === "list_change_unsure") return match
      const networks = [...(includesOwnNetwork ? [network] : []), ...catalog.siblingsOf(network)]
      const isFeed = (monitorOf(monitor)?.ledgers ?? match.sinks ?? []).includes(FEED_LEDGER)
      for (const other of yield* othersSelecting(networks, match, isFeed)) {
        if (yield* covers(other, match)) return { ...match, doubt: { ...doubt, isDeliveredElsewhere: true } }
      }
      return match
    }),

    unselectedAmong: Effect.fnUntraced(function* (payments) {
      const unselected: Array<UnselectedPayment> = []
      for (const payment of payments) {
        const own = ownOf(payment.monitor)
        const lists = own && Result.getOrUndefined(own.active)?.compiled.lists
        const isUnchanged = own?.stored.matchRevision === payment.revision
        if (isUnchanged && lists?.hasLostValueSince(payment.cursor.primary) !== true) continue
        if (own !== undefined && (yield* selects(own, payment, catalog.lists.marksOf(network)))) continue
        const others = yield* othersSelecting([network, ...catalog.siblingsOf(network)], payment, false)
        unselected.push({ ...payment, ledgersOfOthers: others.flatMap((other) => paymentLedgersOf(around, other)) })
      }
      return unselected
    }),
  }
  return judge
})
