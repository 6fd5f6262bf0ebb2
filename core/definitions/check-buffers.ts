import { Effect } from "effect"
import type { SinkDefinition } from "../model/resource.ts"
import type { StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"
import type { Stored } from "../storage/stored.ts"
import type { Catalog } from "./catalog.ts"
import { Conflict } from "./error.ts"
import type { SinkRegistry } from "./sink-registry.ts"

/**
 * A throttled sink must keep its durable buffer while it has a backlog. Otherwise the deliveries that wait for the next
 * window would become dead letters.
 */
export const checkBuffers = Effect.fnUntraced(function* (
  catalog: Catalog,
  registry: SinkRegistry,

  sinks: ReadonlyArray<Stored<SinkDefinition>>,
): Effect.fn.Return<void, Conflict | StorageError, Storage> {
  const storage = yield* Storage
  for (const { definition } of sinks) {
    const { id, buffer, throttle } = definition
    const before = registry.get(id)?.definition.buffer
    if (before !== "DURABLE" || buffer === "DURABLE" || throttle === null) continue
    for (const network of catalog.networks.keys()) {
      if ((yield* storage.oldestOwed(network, id)) === null) continue
      const reason =
        `sink "${id}" cannot give up its durable buffer yet: its throttle would turn the backlog of network ` +
        `"${network}" into dead letters; wait until it is sent, or speed that up by keeping DURABLE and removing ` +
        "the throttle"
      return yield* new Conflict({ reason })
    }
  }
})
