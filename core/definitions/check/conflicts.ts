import { Effect } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import type { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import type { Stored } from "../../storage/stored.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { Conflict } from "../error.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"
import type { CheckedSet, CurrentDefinitions } from "./definitions.ts"

/**
 * Refuses to change a network's module or its plugin's `fixed` config fields while it has a checkpoint. The stored
 * cursors would then refer to a different chain.
 */
const checkFixed = Effect.fnUntraced(function* (
  catalog: Catalog,

  networks: ReadonlyArray<Stored<NetworkDefinition>>,
): Effect.fn.Return<void, Conflict | StorageError, Storage | Plugins> {
  const storage = yield* Storage
  const plugins = yield* Plugins
  for (const { definition } of networks) {
    const before = catalog.networks.get(definition.id)?.definition
    if (before === undefined) continue
    const fixed = plugins.source(definition.module)?.fixed ?? []
    const changed =
      before.module !== definition.module
        ? ["module"]
        : fixed.filter((field) => revisionOf([before.config[field]]) !== revisionOf([definition.config[field]]))
    if (changed.length === 0) continue
    const pipeline = yield* storage.pipeline(definition.id)
    if (pipeline === null || pipeline.checkpoint === null) continue
    const reason = `${changed.join(" and ")} of network "${definition.id}" cannot change while it has a checkpoint; delete the network and create it again`
    return yield* new Conflict({ reason })
  }
})

/**
 * Refuses to take the durable buffer from a throttled sink that has a backlog. The deliveries that wait for the next
 * window would become dead letters.
 */
const checkBuffers = Effect.fnUntraced(function* (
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
      if ((yield* storage.oldestUndelivered(network, id)) === null) continue
      const reason =
        `sink "${id}" cannot give up its durable buffer yet: its throttle would turn the backlog of network ` +
        `"${network}" into dead letters; wait until it is sent, or speed that up by keeping DURABLE and removing ` +
        "the throttle"
      return yield* new Conflict({ reason })
    }
  }
})

/** Fails with `Conflict` if stored checkpoints or backlogs forbid a change that is valid in itself. */
export const checkConflicts = ({ catalog, sinks }: CurrentDefinitions, set: CheckedSet) =>
  Effect.andThen(checkFixed(catalog, set.networks), checkBuffers(catalog, sinks, set.sinks))
