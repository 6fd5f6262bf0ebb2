import { Effect } from "effect"
import type { Messages } from "../message/messages.ts"
import { type Origin, renderMessage } from "../message/render.ts"
import type { Match } from "../model/sink-event.ts"
import type { Plugins } from "../plugin/registry.ts"
import type { Catalog } from "./catalog.ts"

/** Messages for the monitors and networks of a catalog. */
export const catalogMessages = (catalog: Catalog, plugins: Plugins["Service"]): Messages => {
  const originOf = (match: Match): Origin => {
    const network = catalog.networks.get(match.network)?.definition
    return {
      monitor: catalog.monitors.get(match.monitor)?.stored.definition,
      network,
      source: network && plugins.source(network.module),
    }
  }
  return { of: (matches, options) => Effect.sync(() => renderMessage(matches, originOf(matches.at(-1)!), options)) }
}
