import { Effect, Layer, ManagedRuntime } from "effect"
import { type GraphqlServerOptions, GraphqlServer } from "../../server/http.ts"
import { FakeEngine } from "./fake-engine.ts"

/** A real server on a free port, over an engine in memory. */
export const serveFake = async (options: Partial<GraphqlServerOptions> = {}) => {
  const engine = new FakeEngine()
  const runtime = ManagedRuntime.make(
    GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 2_000, ...options }).pipe(
      Layer.provide(engine.layer),
    ),
  )
  const { url, address } = await runtime.runPromise(Effect.service(GraphqlServer))
  return { engine, url, origin: new URL(url).origin, address, close: () => runtime.dispose() }
}
