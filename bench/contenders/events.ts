import { Context, Effect, Layer, References, Schema, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite } from "../../core/index.ts"
import { EventsPlugin } from "../../plugins/shared/events/api.ts"
import { contend, type Measured, startClock } from "../contender.ts"

/** Reads a stream with one event at each position, of which one in 1,000 matches. The stream costs no requests. */
export interface EventsTask {
  readonly events: number
  readonly corrections: number | null
  readonly database: string
}

export interface EventsResult extends Measured {
  /** The live heap after each quarter of the events. */
  readonly heapBytes: ReadonlyArray<number>
  readonly idleCalls: number
}

const POLL_MS = 1000

const run = Effect.fnUntraced(function* ({ events, corrections, database }: EventsTask) {
  const heapBytes: Array<number> = []
  let calls = 0
  const after = async (last: number, limit: number) => {
    calls++
    if (4 * (last + 1) >= events * (heapBytes.length + 1)) {
      gc!()
      heapBytes.push(process.memoryUsage().heapUsed)
    }
    return Array.from({ length: Math.min(limit, events - last - 1) }, (_, i) => {
      const position = last + 1 + i
      const reading = { station: `station-${position % 10}`, cm: position % 1000 }
      return { position, hash: 1, time: 1_800_000_000_000 + position, events: [reading] }
    })
  }
  const gauges = EventsPlugin.make({
    name: "gauges",
    event: Schema.Struct({ station: Schema.String, cm: Schema.Int }),
    corrections: corrections ?? undefined,
    make: async () => ({ after }),
  })
  const read = startClock()
  const runtime = yield* Layer.build(
    Blockwatcher.layer({
      storage: layerSqlite({ path: database }),
      plugins: [gauges],
      resources: {
        networks: [{ id: "rhine", module: "gauges", config: { start: "earliest", poll_interval_ms: POLL_MS } }],
        monitors: [gauges.monitor({ id: "floods", network: "rhine", predicate: "cm == 999", sinks: ["count"] })],
        sinks: [{ id: "count", deliver: () => Effect.void }],
      },
    }),
  ).pipe(Effect.provideService(References.MinimumLogLevel, "Error"))
  const checkpoints = Context.get(runtime, Feed).checkpoints("rhine")
  yield* Stream.runDrain(Stream.takeUntil(checkpoints, ({ cursor }) => cursor.primary >= events - 1))
  const measured = read(events)
  yield* Effect.sleep(POLL_MS)
  const before = calls
  yield* Effect.sleep(5 * POLL_MS)
  return { ...measured, heapBytes, idleCalls: Math.round((calls - before) / 5) }
})

await contend((task: EventsTask): Promise<EventsResult> => Effect.runPromise(Effect.scoped(run(task))))
