import { isDeepStrictEqual } from "node:util"
import { Effect, Predicate, Result, type Scope } from "effect"
import { firstProblems, type Problem, refusalsOf, under } from "../model/problem.ts"
import { decodeConfig } from "../plugin/config/decode-config.ts"
import type { Egress } from "../plugin/egress.ts"
import type { PluginRefused } from "../plugin/contract/error.ts"
import { makeSink, makeSource } from "../plugin/build.ts"
import { editedMaskProblems, unmaskConfig } from "../plugin/secrets/mask.ts"
import { isSecretReference, Secrets, SkipsSecrets } from "../plugin/secrets.ts"
import type { Sink, SinkPlugin } from "../plugin/contract/sink.ts"
import type { SourcePlugin } from "../plugin/contract/source.ts"

type Config = Readonly<Record<string, unknown>>

/**
 * Unmasks and decodes a config, then builds the plugin once as a test. If some fields are invalid, it continues with
 * the others where possible, so that all problems are reported at once.
 */
export const checkConfig = Effect.fnUntraced(function* (
  plugin: SourcePlugin | SinkPlugin,
  written: Config,
  stored: unknown,
  resets: boolean,
  isStrict: boolean,
): Effect.fn.Return<Result.Result<Config, ReadonlyArray<Problem>>, never, Egress | Secrets> {
  const unmasked = unmaskConfig(written, stored, plugin.sensitive)
  const problems: Array<Problem> = Result.isFailure(unmasked) ? [...firstProblems(unmasked.failure)] : []
  const config = Result.isSuccess(unmasked) ? unmasked.success : written
  const decode = (input: Config) => decodeConfig<unknown>(plugin.config, input, plugin.sensitive)
  const unsupported: Array<Problem> = []
  let decoded = decode(config)
  if (Result.isFailure(decoded)) {
    problems.push(...decoded.failure.filter(({ path }) => !problems.some((known) => known.path === path)))
  }
  if (problems.length > 0) decoded = decode(without(config, problems))
  if (Result.isSuccess(decoded)) {
    const built: Effect.Effect<unknown, PluginRefused, Scope.Scope | Egress | Secrets> =
      plugin.kind === "sink" ? makeSink(plugin, decoded.success, config) : makeSource(plugin, decoded.success, config)
    const [{ resolve }, skips] = [yield* Secrets, yield* SkipsSecrets]
    const skipped: Array<string> = []
    const noting = (reference: string) => {
      if (skips && isSecretReference(reference)) skipped.push(reference)
      return resolve(reference)
    }
    const made = yield* Effect.result(Effect.scoped(Effect.provideService(built, Secrets, { resolve: noting })))
    if (Result.isFailure(made)) {
      const found = made.failure.problems ?? [{ path: "", message: made.failure.reason }]
      problems.push(...firstProblems(found.filter((one) => !skipped.some((secret) => mayConcern(one, secret, config)))))
    } else if (plugin.kind === "sink" && !isDeepStrictEqual(config, stored)) {
      // An unchanged config passes, because an embedding program saves its sinks again at every start.
      problems.push(...firstProblems(refusalsOf((made.success as Sink).problems ?? [], isStrict)))
    }
    if (resets && Result.isSuccess(made) && (made.success as Sink).reset === undefined) {
      unsupported.push({ path: "resets", message: `is true, but "${plugin.name}" has no reset function; remove it` })
    }
  }
  if (isStrict) problems.push(...firstProblems(editedMaskProblems(config, stored, plugin.sensitive)))
  const all = [...under("config", problems), ...unsupported]
  return all.length > 0 ? Result.fail(all) : Result.succeed(config)
})

/** Whether a plugin's problem may come from a reference that did not resolve. One without a path may have any cause. */
const mayConcern = ({ path, message }: Problem, reference: string, config: Config): boolean =>
  path === "" ||
  message.includes(reference) ||
  path.split(".").reduce<unknown>((at, key) => Predicate.hasProperty(at, key) && at[key], config) === reference

/** The fields of a config that have no problem. */
const without = (config: Config, problems: ReadonlyArray<Problem>): Config => {
  const wrong = new Set(problems.map(({ path }) => path.split(".", 1)[0]))
  return Object.fromEntries(Object.entries(config).filter(([field]) => !wrong.has(field)))
}
