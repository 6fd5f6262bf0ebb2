import { Effect, Predicate, Record } from "effect"
import type { Problem } from "../../model/problem.ts"
import type { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Secrets } from "../../plugin/secrets.ts"
import { changedKeys, storedOf } from "../catalog/stored-definitions.ts"
import type { CurrentDefinitions } from "../check/definitions.ts"
import { exportDefinition } from "./export.ts"
import type { Seed } from "./read.ts"

type Config = Readonly<Record<string, unknown>>

const at = (value: unknown, key: string | number): unknown =>
  Predicate.hasProperty(value, key) ? value[key] : undefined

/** Puts the stored value back wherever a seed has one of these references in the place where `export` writes it. */
const restored = (written: unknown, exported: unknown, stored: unknown, references: ReadonlySet<unknown>): unknown => {
  if (!Predicate.isObjectKeyword(exported)) return written === exported && references.has(written) ? stored : written
  const inner = (value: unknown, key: string | number) =>
    restored(value, at(exported, key), at(stored, key), references)
  if (Array.isArray(written)) return written.map(inner)
  return Predicate.isObject(written) ? Record.map(written, inner) : written
}

/** Whether a config key holds URLs. A secret URL names its own receiver, so no other key can send it elsewhere. */
const isUrlKey = (key: string): boolean => /(^|_)urls?$/.test(key)

/**
 * Whether changing a config key may send a secret to another receiver. Plugins do not say which keys choose the
 * receiver, so all count except limits and the content of requests.
 */
const mayRedirect = (key: string, configs: ReadonlyArray<Config>): boolean => {
  if (/^(headers|body(_\w+)?|signing_secrets|rate_limit)$/.test(key)) return false
  const isNumber = configs.every((config) => typeof (config[key] ?? 0) === "number")
  return !isNumber || /(port|id)$/i.test(key)
}

/**
 * Puts stored secrets back into a seed from `export`, which writes variables in their place. On the server that still
 * has a secret, a variable that is not set stands for it, unless it could then reach another receiver.
 */
export const withStoredSecrets = Effect.fnUntraced(function* (
  current: CurrentDefinitions,
  seed: Seed,
): Effect.fn.Return<{ readonly seed: Seed; readonly problems: ReadonlyArray<Problem> }, never, Plugins | Secrets> {
  const { kind, input } = seed
  const { id, module, config: written } = input
  if ((kind !== "network" && kind !== "sink") || !Predicate.isObject(written)) return { seed, problems: [] }
  const stored = storedOf(current, kind, String(id))?.definition as NetworkDefinition | SinkDefinition | undefined
  if (stored === undefined || stored.module !== module) return { seed, problems: [] }

  const { resolve } = yield* Secrets
  const { definition, variables } = exportDefinition(yield* Plugins, kind, stored)
  const references = variables.map(({ name }) => `env:${name}`)
  const unset = yield* Effect.filter(references, (reference) => Effect.isFailure(resolve(reference)))
  const config = restored(written, definition["config"], stored.config, new Set(unset)) as Config

  const changed = changedKeys(stored.config, config).filter((key) => mayRedirect(key, [stored.config, config]))
  const withheld = changed.length === 0 ? [] : changedKeys(written, config).filter((key) => !isUrlKey(key))
  // A new key is not checked yet, and may hold a secret.
  const cause = changed.find((key) => Object.hasOwn(stored.config, key))
  const problems = withheld.map((key) => ({
    path: `config.${key}`,
    message: `the stored secret is not kept, because ${cause ? `config.${cause} has changed` : "config has a new key"}, so it might reach another receiver; set its variable on the server, or make this change in the console`,
  }))
  const kept = Record.map(config, (value, key) => (withheld.includes(key) ? written[key] : value))
  return { seed: { ...seed, input: { ...input, config: kept } }, problems: seed.locate(problems) }
})
