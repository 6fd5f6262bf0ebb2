import { Array, Effect } from "effect"
import { type Endpoint, formatAddress } from "../../shared/broker/settings.ts"
import { brokerSink } from "../../shared/broker/sink.ts"
import { openCluster } from "./cluster.ts"
import type { Config } from "./config.ts"
import { publisherOf } from "./publish.ts"
import { resolveConfig } from "./settings.ts"

export const make = Effect.fnUntraced(function* (config: Config) {
  const { endpoints, ...settings } = yield* resolveConfig(config)
  /** The brokers that the cluster has named. They are asked too, so that it is found while those in `urls` are down. */
  let named: ReadonlyArray<Endpoint> = []

  return yield* brokerSink({
    endpoints: () => Array.dedupeWith([...endpoints, ...named], (a, b) => formatAddress(a) === formatAddress(b)),
    open: (endpoint) =>
      Effect.map(
        openCluster(endpoint, settings, (brokers) => (named = brokers)),
        (cluster) => ({
          publish: publisherOf(cluster),
          isOpen: cluster.isKnown,
          check: Effect.as(cluster.check, "the permission to write to the topic is not verified"),
        }),
      ),
  })
})
