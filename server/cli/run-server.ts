import { Deferred, Effect, Layer } from "effect"
import type { Environment } from "../environment.ts"
import { GraphqlServer } from "../http.ts"
import { printText } from "../logging/layer.ts"
import { StatusLine } from "../logging/status-line.ts"
import { seedStatusLayer } from "../seeds/status.ts"
import { followSeeds } from "../seeds.ts"
import type { TracingEnvironment } from "../tracing/environment.ts"
import { banner } from "./banner.ts"
import type { Engine } from "./engine.ts"
import { stoppingWithin } from "./stop.ts"

/** The share of the drain timeout that in-flight requests get at shutdown. */
const REQUEST_SHARE = 0.25

/**
 * Runs the engine, the seed files and the control plane until interrupted, then drains. Networks start only after the
 * server listens and the seeds are applied, so a failed start changes nothing. Forces an exit if the drain times out.
 *
 * @param makeEngine builds the engine, whose networks wait for `startAfter`
 */
export const runServer = <E>(
  environment: Environment,
  makeEngine: (startAfter: Effect.Effect<void>) => Layer.Layer<Engine, E>,
  devnet?: { readonly urls: ReadonlyArray<string>; readonly token: string },
) =>
  Effect.flatMap(Deferred.make<void>(), (ready) =>
    Effect.gen(function* () {
      const { url } = yield* GraphqlServer
      if (environment.seedsDir !== null) yield* followSeeds(environment.seedsDir)
      yield* Deferred.succeed(ready, undefined)
      yield* printText(banner({ url, environment, ...(devnet === undefined ? {} : { devnet }) }))
      if (devnet !== undefined) yield* StatusLine.use((pin) => pin(`open ${url} in a browser; Ctrl-C stops`))
      return yield* Effect.never
    }).pipe(
      Effect.scoped,
      Effect.provide(
        GraphqlServer.layer({
          host: environment.host,
          port: environment.port,
          token: environment.apiToken,
          allowedOrigins: environment.allowedOrigins,
          closeTimeoutMs: environment.drainTimeoutMs * REQUEST_SHARE,
        }).pipe(
          Layer.provideMerge(seedStatusLayer),
          Layer.provideMerge(makeEngine(Deferred.await(ready))),
          // Closed last, so that the drain is traced too.
          Layer.provide(environment.tracing === null ? Layer.empty : loadTracing(environment.tracing)),
        ),
      ),
      stoppingWithin(environment.drainTimeoutMs),
    ),
  )

/** Loaded lazily, so that a server without tracing starts faster. */
const loadTracing = (environment: TracingEnvironment) =>
  Layer.unwrap(
    Effect.map(
      Effect.promise(() => import("../tracing/layer.ts")),
      ({ tracingLayer }) => tracingLayer(environment),
    ),
  )
