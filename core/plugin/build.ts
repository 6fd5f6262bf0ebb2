/* Builds a plugin's sink or source for the runtime. A plugin may hang, throw, return anything, or quote a secret in an error. */
import { Context, Effect, identity, Redacted, Scope } from "effect"
import { redactedTexts, secretsInConfig } from "./config/plugin-config.ts"
import { Egress } from "./egress.ts"
import { PluginRefused } from "./contract/error.ts"
import { awaitable } from "./guard/awaitable.ts"
import { callHook, pluginScope } from "./guard/call.ts"
import { asRefusal } from "./guard/failures.ts"
import { provideHooks } from "./guard/services.ts"
import { guardSink } from "./guard/sink.ts"
import { guardSource } from "./guard/source.ts"
import { maskErrors, maskSink, maskSource } from "./guard/masked.ts"
import { type Mask, maskCause, maskIn } from "./secrets/errors.ts"
import { rememberSecrets } from "./secrets/known.ts"
import { secretsOf } from "./secrets/sent.ts"
import { Secrets } from "./secrets.ts"
import type { Plugin, Sink, SinkPlugin } from "./contract/sink.ts"
import type { Source, SourcePlugin } from "./contract/source.ts"

/** How long a plugin may take to be built, in ms. */
const LIMIT_MS = 10_000

type Building<Built> = Effect.Effect<Built, PluginRefused, Scope.Scope | Egress | Secrets>

type Guard<Built> = (built: Built, openScope: Effect.Effect<Scope.Scope, never, Scope.Scope>) => Built

const whileBuilt = asRefusal("it was being built")

/** Calls a plugin's `make` with a time limit, and with services whose requests can be awaited. */
export const makeGuarded = Effect.fnUntraced(function* <Built>(
  plugin: Plugin,
  config: unknown,
  written: unknown,
  guard: Guard<Built>,
  mask: Mask = identity,
): Effect.fn.Return<Built, PluginRefused, Scope.Scope | Egress | Secrets> {
  const services = yield* Effect.context<never>()
  const egress = yield* Egress
  const secrets = yield* Secrets
  const redacted = redactedTexts(plugin, written)
  // A key that is both `Redacted` and a `SecretReference` is resolved already, but the plugin may resolve it again.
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
    rememberSecrets(plugin.name, more)
  }
  add(secretsInConfig(plugin, written))
  const { resolve } = yield* Secrets
  const remember = (secret: Redacted.Redacted) =>
    Effect.sync(() => add(secretsOf({ secrets: [Redacted.value(secret)] })))
  const mask: Mask = (value) => maskIn(value, secrets)
  const make = makeGuarded(plugin, config, written, guard, mask)
  const tracked = Effect.provideService(make, Secrets, { resolve: (name) => Effect.tap(resolve(name), remember) })
  return yield* tracked.pipe(
    Effect.map((built) => maskErrors(wrap(built, mask), mask)),
    Effect.catchCause((cause) => Effect.failCause(maskCause(mask, cause))),
  )
})

/** Builds a sink from its decoded config. `written` is that config before it was decoded. */
export const makeSink = (plugin: SinkPlugin, config: unknown, written: unknown): Building<Sink> =>
  build(plugin, config, written, guardSink, maskSink)

/** Builds a source from its decoded config. `written` is that config before it was decoded. */
export const makeSource = (plugin: SourcePlugin, config: unknown, written: unknown): Building<Source<unknown>> =>
  build(plugin, config, written, guardSource, maskSource)
