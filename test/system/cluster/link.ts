import { createServer } from "node:net"
import { Effect } from "effect"
import { makeWire, type WireState } from "../../core/cluster/wire.ts"

export type Cut = Exclude<WireState, "open">

let nextPort = 20_000 + (process.pid % 50) * 200

/** A free port below those that the system hands out, so that no other test gets it while a server starts. */
export const sparePort: Effect.Effect<number> = Effect.callback<number, Error>((resume) => {
  const port = nextPort++
  const server = createServer().once("error", (error) => resume(Effect.fail(error)))
  server.listen(port, "127.0.0.1", () => server.close(() => resume(Effect.succeed(port))))
}).pipe(Effect.retry({ times: 100 }), Effect.orDie)

/** A TCP proxy to a local port, whose cuts may overlap. */
export const startLink = Effect.fnUntraced(function* (target: number, port?: number) {
  const wire = yield* makeWire(() => target, undefined, port)
  const cuts: Array<Cut> = []
  const apply = (change: () => unknown) => Effect.map(Effect.sync(change), () => wire.set(cuts.at(-1) ?? "open"))
  return {
    port: wire.port,
    /** Cuts the link until the scope closes. */
    cut: (cut: Cut) =>
      Effect.acquireRelease(
        apply(() => cuts.push(cut)),
        () => apply(() => cuts.splice(cuts.indexOf(cut), 1)),
      ),
  }
})
