import { Effect } from "effect"
import { messageOf, type Messages } from "../flow/message/messages.ts"
import { severityOf } from "../model/resource.ts"
import type { Plugins } from "../plugin/registry.ts"
import type { Catalog } from "./catalog.ts"
import { pluginOfNetwork } from "./network-plugin.ts"

/** Messages for the monitors and networks of a catalog. */
export const catalogMessages = (catalog: Catalog, plugins: Plugins["Service"], publicUrl?: string): Messages => ({
  severityOf: (monitor) => severityOf(catalog.monitors.get(monitor)?.stored.definition),
  of: (matches, options) =>
    Effect.suspend(() => {
      const match = matches.at(-1)!
      const monitor = options?.monitor ?? catalog.monitors.get(match.monitor)?.stored.definition
      const network = catalog.networks.get(match.network)?.definition
      const message = messageOf(
        matches,
        {
          monitor,
          network,
          source: network && pluginOfNetwork(plugins, network),
          // The matches of a tested monitor are not stored.
          publicUrl: options?.monitor === undefined ? publicUrl : undefined,
        },
        options,
      )
      // A template that fails gives its monitor a warning.
      return monitor?.message === undefined
        ? message
        : Effect.ensuring(
            message,
            Effect.sync(() => catalog.monitors.touch(monitor.id)),
          )
    }),
})
