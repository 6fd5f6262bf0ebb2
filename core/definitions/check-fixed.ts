import { Effect } from "effect"
import type { NetworkDefinition } from "../model/resource.ts"
import { Plugins } from "../plugin/registry.ts"
import type { StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"
import type { Stored } from "../storage/stored.ts"
import { revisionOf } from "./revision.ts"
import type { Catalog } from "./catalog.ts"
import { Conflict } from "./error.ts"

/**
 * A network's module and its plugin's `fixed` config fields cannot change while it has a checkpoint, because the stored
 * cursors would then refer to a different chain.
 */
export const checkFixed = Effect.fnUntraced(function* (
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
