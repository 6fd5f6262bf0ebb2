/* Builds a plugin's sink or source for the runtime. A plugin may hang, throw, return anything, or quote a secret in an error. */
import { Cause, Context, Effect, identity, Predicate, Redacted, Scope, Stream } from "effect"
import { redactedTexts } from "./config/plugin-config.ts"
import { Egress } from "./egress.ts"
import { PluginRefused } from "./contract/error.ts"
import { awaitable } from "./guard/awaitable.ts"
import { callHook, pluginScope } from "./guard/call.ts"
import { asRefusal } from "./guard/failures.ts"
import { provideHooks } from "./guard/services.ts"
import { guardSink } from "./guard/sink.ts"
import { guardSource } from "./guard/source.ts"
import type { Located, Malformed } from "./contract/locate.ts"
import type { TransactionFacts } from "./contract/transaction.ts"
import { sensitiveStrings } from "./secrets/mask.ts"
import { maskSecrets } from "./secrets/excerpt.ts"
import { rememberSecrets } from "./secrets/known.ts"
import { secretsOf } from "./secrets/sent.ts"
import { isSecretReference, Secrets } from "./secrets.ts"
import type { Plugin, Sink, SinkPlugin } from "./contract/sink.ts"
import type { Source, SourcePlugin } from "./contract/source.ts"

/** How long a plugin may take to be built, in ms. */
const LIMIT_MS = 10_000

type Building<Built> = Effect.Effect<Built, PluginRefused, Scope.Scope | Egress | Secrets>

type Guard<Built> = (built: Built, openScope: Effect.Effect<Scope.Scope, never, Scope.Scope>) => Built

/** Masks a text, or the texts of an error or a report. */
type Mask = <A>(value: A) => A

/** The fields of errors and reports that are shown, or that hold such fields. */
const SHOWN = ["reason", "message", "stack", "problem", "problems", "matches", "cause", "errors"]

/**
 * Masks the secrets in a text, error or report. It changes an object in place, because an error of an unknown class
 * cannot be copied.
 */
const maskIn = <A>(value: A, secrets: ReadonlyArray<string>, seen = new Set<object>()): A => {
  if (typeof value === "string") return maskSecrets(value, secrets) as A
  if (!Predicate.isObjectKeyword(value) || seen.has(value)) return value
  seen.add(value)
  for (const key of Array.isArray(value) ? value.keys() : SHOWN) {
    if (key in value) Reflect.set(value, key, maskIn(Reflect.get(value, key), secrets, seen))
  }
  return value
}

const masked = <A, E, R>(mask: Mask, call: () => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchCause(Effect.suspend(call), (cause) => Effect.failCause(maskCause(mask, cause)))

const maskedStream = <A, E>(mask: Mask, call: () => Stream.Stream<A, E>): Stream.Stream<A, E> =>
  Stream.catchCause(Stream.suspend(call), (cause) => Stream.failCause(maskCause(mask, cause)))

const maskCause = <E>(mask: Mask, { reasons }: Cause.Cause<E>): Cause.Cause<E> =>
  Cause.fromReasons(
    reasons.map((reason) => {
      if (Cause.isFailReason(reason)) return Cause.makeFailReason(mask(reason.error))
      return Cause.isDieReason(reason) ? Cause.makeDieReason(mask(reason.defect)) : reason
    }),
  )

const maskSink = (sink: Sink, mask: Mask): Sink => ({
  ...sink,
  deliver: (event, delivery) => masked(mask, () => sink.deliver(event, delivery)),
  ...(sink.reset && { reset: (event, delivery) => masked(mask, () => sink.reset!(event, delivery)) }),
  ...(sink.deliverMany && { deliverMany: (backlog) => masked(mask, () => sink.deliverMany!(backlog)) }),
  ...(sink.ready && { ready: masked(mask, () => sink.ready!) }),
  ...(sink.refresh && { refresh: (receipts) => masked(mask, () => sink.refresh!(receipts)) }),
  ...(sink.check && { check: masked(mask, () => Effect.map(sink.check!, (check) => mask({ ...check }))) }),
  problems: mask(sink.problems ?? []),
  warnings: mask(sink.warnings ?? []),
})

const maskLocated = (located: Located, mask: Mask): Located =>
  located._tag === "Found"
    ? { ...located, contents: masked(mask, () => Effect.map(located.contents, (texts) => texts.map(mask))) }
    : mask({ ...located })

const maskTransaction = (facts: TransactionFacts | Malformed, mask: Mask): TransactionFacts | Malformed => {
  if (facts._tag === "Malformed") return facts
  const { revertReason, failures, gaps, notes } = facts
  return {
    ...facts,
    revertReason: mask(revertReason),
    failures: (failures || []).map(mask),
    gaps: (gaps || []).map(mask),
    notes: (notes || []).map(mask),
  }
}

const maskSource = (source: Source<unknown>, mask: Mask): Source<unknown> => ({
  ...source,
  start: masked(mask, () => source.start),
  run: (run) =>
    masked(mask, () =>
      source.run({
        ...run,
        trouble: (reason) => run.trouble(mask(reason)),
        ...(run.waiting && { waiting: (reason) => run.waiting!(mask(reason)) }),
        ...(run.report && { report: (finding) => run.report!(mask(finding)) }),
      }),
    ),
  scan: (range) => maskedStream(mask, () => source.scan(range)),
  ...(source.blockAt && { blockAt: (primary, end) => masked(mask, () => source.blockAt!(primary, end)) }),
  ...(source.head && { head: masked(mask, () => source.head!) }),
  ...(source.locate && {
    locate: (subject, interest) =>
      masked(mask, () => Effect.map(source.locate!(subject, interest), (located) => maskLocated(located, mask))),
  }),
  ...(source.transaction && {
    transaction: (...args) =>
      masked(mask, () => Effect.map(source.transaction!(...args), (facts) => maskTransaction(facts, mask))),
  }),
  ...(source.recheck && {
    recheck: (request) => maskedStream(mask, () => Stream.map(source.recheck!(request), (piece) => mask({ ...piece }))),
  }),
  ...(source.isLocal && { isLocal: masked(mask, () => source.isLocal!) }),
  ...(source.forecast && { forecast: (interests) => masked(mask, () => source.forecast!(interests)) }),
  ...(source.inspect && {
    inspect: (address, options) =>
      masked(mask, () =>
        Effect.map(source.inspect!(address, options), (found) => ({ ...found, notes: mask([...found.notes]) })),
      ),
  }),
})

const whileBuilt = asRefusal("it was being built")

/** Calls a plugin's `make` with a time limit, and with services whose requests can be awaited. */
export const makeGuarded = Effect.fnUntraced(function* <Built>(
  plugin: Plugin,
  config: unknown,
  written: unknown,
  guard: Guard<Built>,
  mask: Mask = identity,
): Effect.fn.Return<Built, PluginRefused, Scope.Scope | Egress | Secrets> {
  const [services, egress, secrets] = [yield* Effect.context<never>(), yield* Egress, yield* Secrets]
  const redacted = redactedTexts(plugin, written)
  // A plugin for 0.7.0 may pass a `Redacted` value to `resolve`, although its reference is now resolved already.
  const resolve: typeof secrets.resolve = (name) =>
    redacted.includes(name) ? Effect.succeed(Redacted.make(name)) : secrets.resolve(name)
  const own = Context.make(Egress, egress).pipe(Context.add(Secrets, { resolve }))
  const openScope = pluginScope(plugin.name, mask)
  return yield* callHook("make", () => plugin.make(config), Effect.failCause).pipe(
    Effect.map((built) => provideHooks(guard(built, openScope), plugin, own)),
    Effect.catchCause(whileBuilt),
    Effect.timeoutOrElse({
      duration: LIMIT_MS,
      orElse: () => new PluginRefused({ reason: `the plugin was not built within ${LIMIT_MS} ms` }),
    }),
    Scope.provide(yield* openScope),
    Effect.provideService(Secrets, { resolve: (name) => awaitable(resolve(name), services) }),
    Effect.provideService(Egress, {
      request: (request) => awaitable(egress.request(request), services),
      openSocket: (request) => egress.openSocket(request),
      base: egress.base ?? egress,
      ...(egress.connect && { connect: (request) => egress.connect!(request) }),
    }),
  )
})

const build = Effect.fnUntraced(function* <Built>(
  plugin: Plugin,
  config: unknown,
  written: unknown,
  guard: Guard<Built>,
  wrap: (built: Built, mask: Mask) => Built,
) {
  if (plugin.masksSecrets === true) return yield* makeGuarded(plugin, config, written, guard)
  let secrets: ReadonlyArray<string> = []
  const add = (more: ReadonlyArray<string>) => {
    secrets = [...new Set([...secrets, ...more])]
    rememberSecrets(more)
  }
  for (const [path, value] of sensitiveStrings(written, plugin.sensitive))
    if (!isSecretReference(value)) add(secretsOf({ values: { [path.at(-1) ?? ""]: value } }))
  add(secretsOf({ secrets: redactedTexts(plugin, written) }))
  const { resolve } = yield* Secrets
  const remember = (secret: Redacted.Redacted) =>
    Effect.sync(() => add(secretsOf({ secrets: [Redacted.value(secret)] })))
  const mask: Mask = (value) => (secrets.length === 0 ? value : maskIn(value, secrets))
  const make = makeGuarded(plugin, config, written, guard, mask)
  const tracked = Effect.provideService(make, Secrets, { resolve: (name) => Effect.tap(resolve(name), remember) })
  return yield* masked(mask, () => Effect.map(tracked, (built) => wrap(built, mask)))
})

/** Builds a sink from its decoded config. `written` is that config before it was decoded. */
export const makeSink = (plugin: SinkPlugin, config: unknown, written: unknown): Building<Sink> =>
  build(plugin, config, written, guardSink, maskSink)

/** Builds a source from its decoded config. `written` is that config before it was decoded. */
export const makeSource = (plugin: SourcePlugin, config: unknown, written: unknown): Building<Source<unknown>> =>
  build(plugin, config, written, guardSource, maskSource)
