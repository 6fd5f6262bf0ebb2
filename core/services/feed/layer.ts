import { ConfigProvider, Effect, Layer } from "effect"
import { DefinitionInvalid } from "../../actions/error.ts"
import { Storage } from "../../storage/storage.ts"
import { defaultLimits, makeFeed } from "../../history/feed/make.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { makeFollow } from "../../streams/follow.ts"
import { Chains } from "../../streams/monitors.ts"
import { subjectsIn } from "./subjects.ts"
import { withAddressRead } from "../resources/config-address.ts"
import { Feed } from "../feed.ts"

const makeChains = Effect.gen(function* () {
  const { catalog, plugins, secondarySources, journalDepth } = yield* Engine
  const configProvider = yield* ConfigProvider.ConfigProvider
  return Chains.of({
    catalog,
    plugins,
    sourceOf: secondarySources.lasting,
    journalDepth,
    withAddressRead: (monitor) =>
      withAddressRead(monitor).pipe(
        Effect.mapError(({ resource, problems }) => new DefinitionInvalid({ what: resource, problems })),
        Effect.provideService(ConfigProvider.ConfigProvider, configProvider),
      ),
  })
})

export const layerFeed = Layer.effect(
  Feed,
  Effect.gen(function* () {
    const { catalog, sinks, sync, plugins, feedRetention } = yield* Engine
    const { shared, announcements, ...feed } = yield* makeFeed(defaultLimits, {
      catalog,
      sync,
      subjects: subjectsIn(catalog, plugins, yield* Storage),
      findSink: (id) => sinks.get(id)?.definition,
      retention: feedRetention,
    })
    const follow = makeFollow(shared, announcements, Effect.ignore(sync))
    return { ...feed, follow: yield* Effect.provideServiceEffect(follow, Chains, makeChains) }
  }),
)
