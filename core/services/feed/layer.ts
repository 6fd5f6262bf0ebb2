import { Effect, Layer } from "effect"
import { Storage } from "../../storage/storage.ts"
import { defaultLimits, makeFeed } from "../../history/feed/make.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { subjectsIn } from "../contracts/subjects.ts"
import { Feed } from "../feed.ts"

export const layerFeed = Layer.effect(
  Feed,
  Effect.flatMap(Effect.all([Engine, Storage]), ([{ catalog, sinks, sync, plugins }, storage]) =>
    makeFeed(defaultLimits, {
      catalog,
      sync,
      subjects: subjectsIn(catalog, plugins, storage),
      findSink: (id) => sinks.get(id)?.definition,
    }),
  ),
)
