import { Effect, Layer } from "effect"
import type { HttpClient } from "effect/http"
import { Egress } from "../egress.ts"
import { outsideHooks } from "../guard/hook-call.ts"
import { fetchThrough } from "./fetch.ts"

/**
 * Effect's `HttpClient`, whose requests obey the egress policy and the proxy. It follows redirects, and a request may take
 * 30 s and return 5 MB. A source made with `EventsPlugin` has this client already.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { HttpClient } from "effect/http"
 * import { layerHttpClient } from "blockwatcher/plugin"
 *
 * // The `make` of a sink plugin.
 * const make = Effect.fn(function* (config: { url: string }) {
 *   const http = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
 *   return { timeoutMs: 10_000, deliver: () => http.post(config.url) }
 * }, Effect.provide(layerHttpClient))
 * ```
 */
export const layerHttpClient: Layer.Layer<HttpClient.HttpClient, never, Egress> = Layer.unwrap(
  Effect.gen(function* () {
    const egress = yield* Egress
    // Imported on demand, because every plugin loads this module.
    const { Fetch, layer } = yield* Effect.promise(() => import("effect/http/FetchHttpClient"))
    const fetch: typeof globalThis.fetch = (input, init) =>
      fetchThrough(egress, (request) => outsideHooks(() => Effect.runPromise(request)), input, init)
    // A program may have built this layer already, with the global `fetch`.
    return Layer.provideMerge(Layer.fresh(layer), Layer.succeed(Fetch, fetch))
  }),
)
