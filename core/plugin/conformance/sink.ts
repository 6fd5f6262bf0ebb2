import { Effect, Equal, Layer, Ref } from "effect"
import { refuseUnknownOptions } from "../config/unknown-options.ts"
import { counted } from "../../base/format.ts"
import { makeGuarded } from "../build.ts"
import { guardSink } from "../guard/sink.ts"
import type { SinkEvent } from "../../model/sink-event.ts"
import {
  acceptedConfig,
  broken,
  check,
  type ConformanceCheck,
  environmentWith,
  describe,
  interruptPromptly,
  must,
  promptly,
  refusesConfigs,
} from "./check.ts"
import { Deliveries, firingOf, matchOf, resolving } from "./deliveries.ts"
import { Egress } from "../egress.ts"
import type { DeliveryError } from "../contract/error.ts"
import type { Secrets } from "../secrets.ts"
import { MAX_RECEIPT_BYTES, type PluginServices, type Sink, type SinkPlugin, type Waiting } from "../contract/sink.ts"

/** The options of `sinkConformance`: the plugin, and the configs with which to try it. */
export interface SinkConformance<R = never, Given = Egress | Secrets> {
  readonly plugin: SinkPlugin<any, R>
  /**
   * Provides the services that the plugin uses. Unless it replaces `Egress` and `Secrets`, the plugin reaches public and
   * loopback addresses, and its secrets come from variables and files.
   */
  readonly environment?: Layer.Layer<Given, unknown>
  /** The JSON of a config whose receiver accepts everything. */
  readonly config: unknown
  /** Configs that the schema or `make` must refuse. */
  readonly refusedConfigs?: ReadonlyArray<unknown>
  /** Configs whose receivers fail in a known way, each with the error that `deliver` must fail with. */
  readonly failures?: ReadonlyArray<{
    readonly name: string
    readonly config: unknown
    readonly expected: DeliveryError["_tag"]
  }>
  /** A config whose receiver never responds, if that is possible. Deliveries to it must be interruptible. */
  readonly stalled?: unknown
  /**
   * The secrets in these configs. No failure reason may contain them. The checks do not apply the runtime's masking,
   * and they look at receipts too.
   */
  readonly secrets?: ReadonlyArray<string>
}

/**
 * Returns checks, for any test runner, that a sink plugin keeps the contract of sinks. They cover each kind of event,
 * failures, receipts and the optional hooks. A sink must also cope with another plugin's receipt, which it gets if a
 * user changes its `module`.
 *
 * The checks really send made-up matches, with your real secrets, so point the sink at a mock receiver. They need a real
 * clock.
 *
 * @example
 * ```ts
 * import { test } from "node:test"
 * import { Effect } from "effect"
 * import { sinkConformance, type SinkPlugin } from "blockwatcher/plugin"
 *
 * declare const plugin: SinkPlugin<{ url: string }>
 * declare const receiver: string // The URL of a server that your test has started.
 *
 * const checks = sinkConformance({
 *   plugin,
 *   config: { url: `${receiver}/accepts` },
 *   failures: [{ name: "an outage", config: { url: `${receiver}/answers-503` }, expected: "Transient" }],
 * })
 * for (const { name, effect } of checks) test(name, () => Effect.runPromise(effect))
 * ```
 */
export const sinkConformance = <R = never, Given = never>(
  options: SinkConformance<R, Given>,
): ReadonlyArray<ConformanceCheck<Exclude<PluginServices<SinkPlugin<any, R>>, Given>>> => {
  refuseUnknownOptions("sinkConformance", options, {
    plugin: true,
    environment: true,
    config: true,
    refusedConfigs: true,
    failures: true,
    stalled: true,
    secrets: true,
  })
  const plugin = options.plugin as SinkPlugin
  const environment = environmentWith(options.environment)
  const { config, stalled } = options
  const { refusedConfigs = [], failures = [], secrets = [] } = options

  const build = (json: unknown) =>
    acceptedConfig(plugin, json).pipe(
      Effect.flatMap((value) => makeGuarded(plugin, value.config, value.resolved, guardSink)),
    )

  const showsNoSecret = (what: string, text: string) =>
    must(
      secrets.every((secret) => !text.includes(secret)),
      `${what} shows a secret`,
    )

  const failsAs = Effect.fnUntraced(function* (
    expected: DeliveryError["_tag"],
    attempt: Effect.Effect<unknown, DeliveryError>,
    what: string,
  ) {
    const error = yield* attempt.pipe(
      Effect.flip,
      Effect.mapError(() => broken(`${what} succeeded`)),
    )
    yield* must(error._tag === expected, `${what} failed as ${describe(error)}`)
    yield* must(error.message.trim() !== "", "the failure gives no reason")
    yield* showsNoSecret("the reason of the failure", error.message)
  })

  const delivers = (kind: SinkEvent["type"]) =>
    check(
      `delivers a ${kind}, and the same again on a second attempt`,
      environment,
      Effect.gen(function* () {
        const sink = yield* build(config)
        const { event, delivery } = examples()[kind]
        yield* sink.deliver(event, delivery)
        yield* sink.deliver(event, { ...delivery, attempt: 2, nonce: "replay-1" })
      }),
    )

  return [
    refusesConfigs(plugin, environment, refusedConfigs),
    check(
      "sends nothing while it is built, and states the longest time of an attempt",
      environment,
      Effect.gen(function* () {
        const requests = yield* Ref.make(0)
        const count = Ref.update(requests, (n) => n + 1)
        const egress = yield* Egress
        const countingEgress = Layer.succeed(Egress, {
          request: (request) => Effect.andThen(count, egress.request(request)),
          openSocket: (request) => Effect.andThen(count, egress.openSocket(request)),
          connect: (request) => Effect.andThen(count, Effect.provideService(Egress.connect(request), Egress, egress)),
        })
        const sink = yield* build(config).pipe(Effect.provide(countingEgress))
        const sent = yield* Ref.get(requests)
        yield* must(sent === 0, `make sent ${counted(sent, "request")}; only deliver may send`)
        yield* must(
          Number.isInteger(sink.timeoutMs) && sink.timeoutMs > 0,
          `timeoutMs must be a positive number of whole ms, not ${sink.timeoutMs}`,
        )
      }),
    ),
    check(
      "can be built several times at once, and each is released promptly",
      environment,
      Effect.gen(function* () {
        yield* promptly("building and releasing it", Effect.scoped(Effect.all([build(config), build(config)])))
      }),
    ),
    delivers("match"),
    delivers("retracted"),
    delivers("digest"),
    check(
      "keeps small receipts, and corrects a message with its own receipt or that of another plugin",
      environment,
      Effect.gen(function* () {
        const sink = yield* build(config)
        const deliveries = new Deliveries()
        const { receipts } = deliveries
        const firing = firingOf("e")
        yield* deliverOne(sink, deliveries.match(firing))
        for (const receipt of receipts.values()) {
          const json = JSON.stringify(receipt) ?? "undefined"
          yield* must(Buffer.byteLength(json) <= MAX_RECEIPT_BYTES, `a receipt has over ${MAX_RECEIPT_BYTES} bytes`)
          yield* must(isJson(receipt), "a receipt changes when it is stored as JSON")
          yield* showsNoSecret("a receipt", json)
        }
        if (receipts.size === 0) return yield* must(!sink.refresh, "it has refresh, but keeps no receipt for an alert")
        yield* sink.refresh?.([FOREIGN, ...receipts.values()]) ?? Effect.void
        yield* deliverOne(sink, deliveries.match(resolving("f", firing)))
        receipts.set(firing.id, FOREIGN)
        yield* deliverOne(sink, deliveries.retraction(firing))
      }),
    ),
    check(
      "takes at least one delivery of a backlog, and no more than it has",
      environment,
      Effect.gen(function* () {
        const sink = yield* build(config)
        if (sink.deliverMany === undefined) return
        for (let backlog = Object.values(examples()); backlog.length > 1;) {
          yield* sink.ready ?? Effect.void
          const count = yield* sink.deliverMany(backlog)
          const isValid = Number.isInteger(count) && count >= 1 && count <= backlog.length
          yield* must(isValid, `deliverMany returned ${count} for ${counted(backlog.length, "delivery", "deliveries")}`)
          backlog = backlog.slice(count)
        }
      }),
    ),
    ...failures.map(({ name, config: json, expected }) =>
      check(
        `fails as ${expected}: ${name}`,
        environment,
        Effect.gen(function* () {
          const { match, digest } = examples()
          yield* failsAs(expected, deliverOne(yield* build(json), match), "the delivery")
          const sink = yield* build(json)
          if (sink.deliverMany) yield* failsAs(expected, sink.deliverMany([match, digest]), "deliverMany")
          if (sink.check) yield* showsNoSecret("the reason of the check", (yield* sink.check).reason ?? "")
        }),
      ),
    ),
    ...(stalled === undefined
      ? []
      : [
          check(
            "ends promptly when a delivery is interrupted",
            environment,
            Effect.gen(function* () {
              const sink = yield* build(stalled)
              const fiber = yield* Effect.forkChild(deliverOne(sink, examples().match), {
                startImmediately: true,
              })
              yield* Effect.sleep("100 millis")
              yield* must(fiber.pollUnsafe() === undefined, "the delivery to the stalled receiver ended by itself")
              yield* interruptPromptly(fiber)
            }),
          ),
        ]),
  ]
}

/** What a sink finds after its `module` was changed. */
const FOREIGN = { of: "another plugin" }

const isJson = (value: unknown): boolean =>
  value !== undefined && Equal.equals(JSON.parse(JSON.stringify(value)), value)

const deliverOne = (sink: Sink, { event, delivery }: Waiting) =>
  Effect.flatMap(sink.ready ?? Effect.void, () => sink.deliver(event, delivery))

const examples = (): Record<SinkEvent["type"], Waiting> => {
  const deliveries = new Deliveries()
  return {
    match: deliveries.match(matchOf("a")),
    retracted: deliveries.retraction(matchOf("a")),
    digest: deliveries.digest([matchOf("b"), matchOf("c")]),
  }
}
