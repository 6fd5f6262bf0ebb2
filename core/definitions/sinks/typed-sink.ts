/* Function sinks whose events have the types of their monitors. */
import { Effect, Result, Schema } from "effect"
import { type MatchOf, matchesOf } from "../../actions/define/match.ts"
import { eventReader } from "../../actions/define/payload.ts"
import { refuseInvalid } from "../../actions/error.ts"
import type { Input } from "../../model/input.ts"
import type { Match, SinkEvent } from "../../model/sink-event.ts"
import { type DeliveryError, Permanent } from "../../plugin/contract/error.ts"
import type { SendingHooks } from "../../plugin/contract/sink.ts"
import type { PayloadOf, TypedMonitor } from "../../plugin/typed-monitor.ts"
import type { AsyncHostSink, HostSink } from "./host-sink.ts"

/** The options of `functionSink`: its monitors, the functions that deliver, and delivery policies such as `retry`. */
export interface FunctionSinkOptions<On, R = never>
  extends
    SendingHooks<DeliveryError | Error, R, PayloadOf<On>>,
    Input<Omit<HostSink, keyof SendingHooks | "timeoutMs">>,
    Pick<HostSink, "timeoutMs"> {
  /**
   * The monitors whose matches it gets. They are stored at the start, and `putMonitor` cannot take this sink from them.
   * Applying a seed file can.
   */
  readonly on: On
}

/** The monitors of each function sink. They are kept by `deliver`, so that a copy of the sink has them too. */
const subscriptions = new WeakMap<object, ReadonlyArray<MatchOf>>()

export const subscriptionsOf = ({ deliver }: HostSink): ReadonlyArray<MatchOf> => subscriptions.get(deliver) ?? []

/** Copies a function sink with another `deliver`. The copy gets the matches of the same monitors. */
export const withDeliver = (sink: HostSink, deliver: HostSink["deliver"]): HostSink => {
  subscriptions.set(deliver, subscriptionsOf(sink))
  return { ...sink, deliver }
}

const readerOf = <A>(on: ReadonlyArray<MatchOf<A>>) => {
  const readers = new Map(on.map(({ monitor, schema }) => [monitor, eventReader(schema)]))
  // Matches may still wait under the former id of a monitor.
  const readAny = eventReader<A>(Schema.Union(on.map(({ schema }) => schema)))
  return (event: SinkEvent): Result.Result<SinkEvent<A>, Permanent> => {
    if (event.type === "retracted") return Result.succeed(event)
    const matches: Array<Match<A>> = []
    const unfit: Array<{ readonly id: string; readonly reason: string }> = []
    for (const match of event.type === "match" ? [event] : event.matches) {
      const { id, monitor } = match
      const read = (readers.get(monitor) ?? readAny)(match.event)
      if (Result.isSuccess(read)) matches.push({ ...match, event: read.success })
      else
        unfit.push({
          id,
          reason: `a match of "${monitor}" does not fit the monitors in the sink's \`on\`: ${read.failure}`,
        })
    }
    if (unfit.length > 0) return Result.fail(new Permanent({ reason: unfit[0]!.reason, matches: unfit }))
    return Result.succeed(event.type === "match" ? { type: "match", ...matches[0]! } : { type: "digest", matches })
  }
}

/**
 * Defines a sink that is a function of your program. List it in `resources.sinks`. `deliver` gets the matches of the
 * typed monitors in `on`, and their retractions after a reorg. A delivery is retried if it fails, and can arrive more
 * than once, so make it idempotent, or use an `Action` for writes that must happen exactly once.
 *
 * The runtime cannot cancel a promise, so a call that has timed out may still run during its retry or its retraction. To
 * stop it, pass `hookSignal()` to your HTTP or database client.
 *
 * For a monitor from a seed file or a watch, put a plain `{ id, deliver }` in `resources.sinks` instead, and name that sink
 * in the monitor or in a route. `deliver` then gets the events as untyped JSON.
 *
 * Throws `DefinitionInvalid` if `on` or `deliver` is missing.
 *
 * @example
 * ```ts
 * import { functionSink } from "blockwatcher"
 * import { evmEvent } from "blockwatcher/plugins/evm-rpc"
 *
 * const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
 * const printer = functionSink({
 *   id: "printer",
 *   on: evmEvent({ id: "transfers", network: "eth", event }),
 *   deliver: async (item) => {
 *     if (item.type === "match") console.log("match", item.id, item.event.args.value)
 *     if (item.type === "retracted") console.log("retracted", item.match_id)
 *   },
 * })
 * ```
 */
export const functionSink = <const On extends TypedMonitor | ReadonlyArray<TypedMonitor>, R = never>(
  options: FunctionSinkOptions<On, R>,
): AsyncHostSink<R> => {
  const { on, deliver, deliverMany, ...rest } = options
  const monitors = [on ?? []].flat() as ReadonlyArray<TypedMonitor<PayloadOf<On>>>
  refuseInvalid(`sink "${options.id}"`, [
    ...(monitors.length > 0 ? [] : [{ path: "on", message: "must be a typed monitor, or several" }]),
    ...(typeof deliver === "function" ? [] : [{ path: "deliver", message: "must be a function" }]),
  ])
  const subscribed = monitors.map(matchesOf)
  const read = readerOf(subscribed)
  const hooks: SendingHooks<DeliveryError | Error, R> = {
    deliver: (event, delivery) =>
      Result.match(read(event), { onFailure: Effect.fail, onSuccess: (typed) => options.deliver(typed, delivery) }),
    ...(deliverMany && {
      deliverMany: (backlog) => {
        const fitting = []
        for (const { event, delivery } of backlog) {
          const typed = read(event)
          if (Result.isSuccess(typed)) fitting.push({ event: typed.success, delivery })
          else if (fitting.length === 0) return Effect.fail(typed.failure)
          else break
        }
        return options.deliverMany!(fitting)
      },
    }),
  }
  subscriptions.set(hooks.deliver, subscribed)
  return { ...rest, ...hooks } as AsyncHostSink<R>
}
