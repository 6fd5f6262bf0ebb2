/* Decodes the config of a sink or a source, in which a reference may stand for each `Redacted` value. */
import { Effect, Redacted, Result, Schema } from "effect"
import type { Problem } from "../../model/problem.ts"
import { isReferenceSchema, isSecretReference, Secrets } from "../secrets.ts"
import { maskSecrets } from "../secrets/excerpt.ts"
import { type ConfigOwner, sensitiveIn, sensitiveStrings } from "../secrets/mask.ts"
import { isRedacted, mapRedacted, redactedIn, type RedactedValue } from "../secrets/redacted.ts"
import { rememberSecrets } from "../secrets/known.ts"
import { secretsOf } from "../secrets/sent.ts"
import { decodeConfig } from "./decode-config.ts"

/** Whether a value is a reference that the runtime resolves. A plugin whose schema asks for the reference gets that. */
const needsResolving = ({ value, accepted }: RedactedValue): boolean =>
  typeof value === "string" && isSecretReference(value) && !accepted.some(isReferenceSchema)

/** Converts the text of a secret to what its schema accepts, such as a number. */
const fromText = (text: string, { accepted }: RedactedValue): unknown => {
  const tags = new Set(accepted.map(({ _tag }) => _tag))
  const isJson = !tags.has("String") && (tags.has("Number") || tags.has("Objects") || tags.has("Arrays"))
  const value = isJson ? (Result.getOrNull(Result.try(() => JSON.parse(text))) ?? text) : text
  return accepted.some(isRedacted) ? Redacted.make(value) : value
}

/** The texts of a config's `Redacted` values, without references. */
export const redactedTexts = (plugin: ConfigOwner, config: unknown): ReadonlyArray<string> =>
  redactedIn(plugin.config, config)
    .map(({ value }) => (Redacted.isRedacted(value) ? Redacted.value(value) : value))
    .filter((value) => typeof value === "number" || (typeof value === "string" && !isSecretReference(value)))
    .map(String)

/** What an error may quote of the secrets that are written in a config. */
export const secretsInConfig = (plugin: ConfigOwner, config: unknown): ReadonlyArray<string> => [
  ...sensitiveStrings(config, plugin.sensitive)
    .filter(([, value]) => !isSecretReference(value))
    .flatMap(([path, value]) => secretsOf({ values: { [path.at(-1) ?? ""]: value } })),
  ...secretsOf({ secrets: redactedTexts(plugin, config) }),
]

const decode = (plugin: ConfigOwner, config: unknown): Result.Result<unknown, ReadonlyArray<Problem>> =>
  Result.mapError(decodeConfig<unknown>(plugin.config, config, sensitiveIn(plugin, config)), (problems) => {
    // The message of a plugin's own check may quote the value.
    const texts = redactedTexts(plugin, config)
    const secrets = [...texts, ...secretsOf({ secrets: texts })]
    return problems.map((problem) => ({ ...problem, message: maskSecrets(problem.message, secrets) }))
  })

/** Decodes a config for the plugin's `make`. `resolved` is the written config with secrets in place of references. */
export const decodeWithSecrets = Effect.fnUntraced(function* (plugin: ConfigOwner, written: unknown) {
  const { resolve } = yield* Secrets
  const texts = new Map<unknown, string>()
  const problems: Array<Problem> = []
  for (const { path, value } of redactedIn(plugin.config, written).filter(needsResolving)) {
    const secret = yield* Effect.result(resolve(value as string))
    if (Result.isSuccess(secret)) texts.set(value, Redacted.value(secret.success))
    else problems.push({ path: path.join("."), message: secret.failure.message })
  }
  const resolved = mapRedacted(plugin.config, written, (found) =>
    needsResolving(found) && texts.has(found.value) ? fromText(texts.get(found.value)!, found) : found.value,
  )
  const decoded = decode(plugin, resolved)
  if (Result.isSuccess(decoded) && problems.length === 0) return { config: decoded.success, resolved }
  if (Result.isFailure(decoded))
    problems.push(...decoded.failure.filter(({ path }) => !problems.some((known) => known.path === path)))
  return yield* Effect.fail<ReadonlyArray<Problem>>(problems)
})

/** Stand-ins for a secret. The first can be read as a number, as hex and as base64, and the second as a URL. */
const STAND_INS = ["1000", "https://secret.invalid"]

/** Decodes a config for a source's pure hooks, which cannot wait for secrets, and so get stand-ins for references. */
export const decodeWithoutSecrets = (
  plugin: ConfigOwner & { readonly name: string; readonly masksSecrets?: boolean },
  written: unknown,
): ReturnType<typeof decode> => {
  // These hooks may quote a written secret before the source was ever built.
  if (plugin.masksSecrets !== true) rememberSecrets(plugin.name, secretsInConfig(plugin, written))
  const decoded = decode(plugin, written)
  if (Result.isSuccess(decoded) || !redactedIn(plugin.config, written).some(needsResolving)) return decoded
  const unchecked = Schema.decodeUnknownSync(plugin.config, { disableChecks: true, onExcessProperty: "error" })
  const tryWith = (text: string) =>
    unchecked(mapRedacted(plugin.config, written, (one) => (needsResolving(one) ? fromText(text, one) : one.value)))
  const working = STAND_INS.map((text) => Result.try(() => tryWith(text))).find(Result.isSuccess)
  return working === undefined ? decoded : Result.succeed(working.success)
}
