/* Prepares the sinks in a program's `resources` for a test. */
import { Effect } from "effect"
import type { SinkInput } from "../definitions/input/inputs.ts"
import { type HostSink, isHostSink } from "../definitions/sinks/host-sink.ts"
import { withDeliver } from "../definitions/sinks/typed-sink.ts"
import { effectOf } from "../plugin/guard/call.ts"
import { MAX_ATTEMPTS, type TestOptions } from "./options.ts"
import { sendingModule } from "./plugins.ts"

/** The policies with which a sink waits for no timer. A `DURABLE` buffer would retry without end. */
const promptPolicies = ({ retry, aggregate }: Pick<SinkInput, "retry" | "aggregate">) => ({
  retry: {
    maxAttempts: Math.min(Number(retry?.maxAttempts ?? MAX_ATTEMPTS), MAX_ATTEMPTS),
    initialBackoffMs: 1,
    maxBackoffMs: 1,
  },
  aggregate: aggregate ? { ...aggregate, windowMs: 1 } : null,
  throttle: null,
  buffer: "MEMORY",
})

/** Calls a hook twice, as the runtime does after a crash between the call and the record of its success. */
const twice = (hook: string, call: () => unknown) =>
  Effect.andThen(effectOf(hook, call), effectOf(hook, call)) as Effect.Effect<any, Error>

const repeating = (sink: HostSink): HostSink => ({
  ...withDeliver(sink, (event, delivery) => twice("deliver", () => sink.deliver(event, delivery))),
  ...(sink.deliverMany && { deliverMany: (backlog) => twice("deliverMany", () => sink.deliverMany!(backlog)) }),
})

/** A sink as it runs in a test. */
export const testSink = (sink: HostSink | SinkInput, { crash = [], sinks = {} }: TestOptions): object => {
  // A class instance has members that a spread leaves out.
  if (isHostSink(sink))
    return Object.setPrototypeOf({ ...(crash.length > 0 ? repeating(sink) : sink), ...promptPolicies(sink) }, sink)
  const named = Object.hasOwn(sinks, sink.id) && { module: sendingModule(sink.module), config: sinks[sink.id] }
  return { ...sink, ...promptPolicies(sink), ...named }
}
