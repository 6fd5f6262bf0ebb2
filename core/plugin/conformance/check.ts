import { Effect, Fiber, Layer, Result, Schema, type Scope } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"
import { layerCurrentVariables } from "../../base/variables.ts"
import type { Problem } from "../../model/problem.ts"
import { decodeConfig } from "../config/decode-config.ts"
import { decodeWithSecrets } from "../config/plugin-config.ts"
import { Egress } from "../egress.ts"
import type { PluginRefused } from "../contract/error.ts"
import { Secrets } from "../secrets.ts"
import type { Plugin } from "../contract/sink.ts"

/** A plugin breaks its contract; `reason` says how. */
export class ConformanceFailure extends Schema.TaggedError<ConformanceFailure>()("ConformanceFailure", {
  reason: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/**
 * One rule of the contract. Run `effect` as a test called `name`, with the real clock. It succeeds or fails with
 * `ConformanceFailure`; a defect comes from the plugin. `R` is the services of the plugin that `environment` lacks.
 */
export interface ConformanceCheck<R = never> {
  readonly name: string
  readonly effect: Effect.Effect<void, ConformanceFailure, R>
}

/** The services that the plugin gets during checks. */
export type ConformanceEnvironment = Layer.Layer<Egress | Secrets, unknown>

/**
 * What an embedded runtime gives a plugin by default: connections to public and loopback addresses, and secrets from
 * variables and files. The file system is imported on demand, because every plugin loads this module.
 */
const defaultEnvironment: ConformanceEnvironment = Layer.merge(
  Egress.layer({ loopback: true, allow: [] }),
  Layer.provide(
    Secrets.layer,
    Layer.unwrap(Effect.promise(async () => (await import("@effect/platform-node/NodeFileSystem")).layer)),
  ),
).pipe(Layer.provide(layerCurrentVariables))

/** The default environment, with the services that a test adds or replaces. */
export const environmentWith = (given: Layer.Layer<never, unknown> = Layer.empty): ConformanceEnvironment =>
  Layer.provideMerge(given, defaultEnvironment)

/** The timeout of one check. */
const LIMIT = "30 seconds"

/** Builds a check from a scoped effect. A failure of the plugin fails the check. */
export const check = (
  name: string,
  environment: ConformanceEnvironment,
  effect: Effect.Effect<void, unknown, Scope.Scope | Egress | Secrets>,
): ConformanceCheck => ({
  name,
  effect: effect.pipe(
    Effect.scoped,
    Effect.provide(environment),
    Effect.mapError((error) =>
      error instanceof ConformanceFailure
        ? error
        : new ConformanceFailure({ reason: `it failed: ${describe(error)}`, cause: error }),
    ),
    Effect.timeoutOrElse({ duration: LIMIT, orElse: () => Effect.fail(broken(`it did not end within ${LIMIT}`)) }),
  ),
})

export const broken = (reason: string): ConformanceFailure => new ConformanceFailure({ reason })

/** Fails with the reason unless the rule holds. */
export const must = (holds: boolean, reason: string): Effect.Effect<void, ConformanceFailure> =>
  holds ? Effect.void : Effect.fail(broken(reason))

export const describe = (error: unknown): string => {
  const { _tag: tag, message } = error as { readonly _tag?: unknown; readonly message?: unknown }
  return [tag, message].filter((part) => typeof part === "string" && part !== "").join(": ") || String(error)
}

/** Decodes JSON that the plugin must accept. */
export const accepted = <A>(
  what: string,
  schema: Schema.Codec<A, any>,
  json: unknown,
): Effect.Effect<A, ConformanceFailure> =>
  Effect.fromResult(decodeConfig(schema, json)).pipe(
    Effect.mapError((problems) => broken(`${what} is refused: ${list(problems)}`)),
  )

/** Decodes a config that the plugin must accept, with its secrets, as the runtime does. */
export const acceptedConfig = (plugin: Plugin, json: unknown) =>
  Effect.mapError(decodeWithSecrets(plugin, json), (problems) => broken(`the config is refused: ${list(problems)}`))

/** Fails if any of the inputs is accepted, or is refused without a message. */
export const refused = Effect.fnUntraced(function* (
  what: string,
  inputs: ReadonlyArray<unknown>,
  problemsOf: (json: unknown) => Effect.Effect<ReadonlyArray<Problem>, never, Scope.Scope | Egress | Secrets>,
) {
  for (const json of inputs) {
    const problems = yield* problemsOf(json)
    yield* must(problems.length > 0, `${what} is accepted though it must be refused: ${JSON.stringify(json)}`)
    yield* must(
      problems.every(({ message }) => message.trim() !== ""),
      `${what} is refused without saying why: ${JSON.stringify(json)}`,
    )
  }
})

/** The problems that a schema finds, or what `next` finds in the value that it decodes. */
export const problemsWith =
  <A, R>(
    schema: Schema.Codec<A, any>,
    next: (value: A) => Effect.Effect<ReadonlyArray<Problem>, never, R>,
  ): ((json: unknown) => Effect.Effect<ReadonlyArray<Problem>, never, R>) =>
  (json) =>
    Result.match(decodeConfig(schema, json), { onFailure: (problems) => Effect.succeed(problems), onSuccess: next })

/** The check that a sink or source plugin refuses each of these configs and says why. */
export const refusesConfigs = (
  plugin: Plugin,
  environment: ConformanceEnvironment,
  configs: ReadonlyArray<unknown>,
): ConformanceCheck => {
  const problemsOf = problemsWith(plugin.config, (config) => {
    const made: Effect.Effect<unknown, PluginRefused, Scope.Scope | Egress | Secrets> = plugin.make(config)
    return Effect.match(made, { onSuccess: () => [], onFailure: ({ message }) => [{ path: "", message }] })
  })
  return check("refuses wrong configs and says why", environment, refused("a config", configs, problemsOf))
}

export const list = (problems: ReadonlyArray<Problem>): string =>
  problems.map(({ path, message }) => (path === "" ? message : `${path} ${message}`)).join("; ")

const PROMPT = "2 seconds"

/** Fails unless the effect ends promptly. */
export const promptly = <A, E, R>(what: string, effect: Effect.Effect<A, E, R>) =>
  effect.pipe(
    Effect.timeoutOrElse({ duration: PROMPT, orElse: () => Effect.fail(broken(`${what} took more than ${PROMPT}`)) }),
  )

/** Interrupts a fiber, and fails unless it stops promptly. */
export const interruptPromptly = (fiber: Fiber.Fiber<unknown, unknown>) =>
  promptly("ending after an interruption", Fiber.interrupt(fiber))
