/* An extension has secrets and reaches the web, so a server must know who would choose its arguments. */
import { Effect, Result } from "effect"
import type { MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { extensionsAskedFor } from "../../definitions/compile/extensions.ts"
import { readSelector } from "../../definitions/compile/monitor.ts"
import { decodeDefinition } from "../../definitions/input/decode-definition.ts"
import { MonitorDefinition } from "../../model/resource.ts"
import type { ExtensionUse } from "../../plugin/contract/extension.ts"
import { Engine } from "../../runtime/engine/engine.ts"

/** The definition of a monitor, or the ids of lists that get new members. */
export type CallerInput = { readonly monitor: unknown } | { readonly lists: ReadonlyArray<string> }

const withArguments = (uses: ReadonlyArray<ExtensionUse> = []) =>
  uses.filter(({ hasArguments }) => hasArguments).map(({ name }) => name)

/**
 * The extensions to which a monitor passes the members of a list. Only samples do, because one is taken for any member.
 * Other selectors use lists only to choose among real events.
 */
const fedByList = ({ active, suspended, stored }: MonitorEntry, id: string): ReadonlyArray<string> => {
  // It may run on another server.
  if (Result.isFailure(active))
    return JSON.stringify(stored.definition.selector).includes(JSON.stringify({ list: id }))
      ? (suspended?.extensions ?? [])
      : []
  const { samples, lists } = active.success.compiled
  const isFed = samples && lists?.uses.some(({ list, path }) => list === id && path.startsWith("selector."))
  return isFed ? withArguments(active.success.extensions) : []
}

export const makePluginsFedBy = Engine.useSync(({ catalog, plugins }) => {
  const fedByMonitor = (input: unknown): ReadonlyArray<string> => {
    const { network = "", selector } = decodeDefinition(MonitorDefinition, input).fields
    const source = catalog.networks.get(network)?.definition
    const plugin = source && pluginOfNetwork(plugins, source)
    if (plugin === undefined || selector === undefined) return []
    const read = readSelector(plugin, selector)
    // A plugin that is missing now may be loaded before the monitor runs.
    return Result.isSuccess(read) ? withArguments(read.success.shape.extensions) : extensionsAskedFor(plugin, selector)
  }
  return (input: CallerInput): Effect.Effect<ReadonlyArray<string>> =>
    Effect.sync(() =>
      "monitor" in input
        ? fedByMonitor(input.monitor)
        : input.lists.flatMap((id) => catalog.extendedMonitors().flatMap((entry) => fedByList(entry, id))),
    )
})
