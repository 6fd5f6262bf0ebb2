import { isDeepStrictEqual } from "node:util"
import { Result } from "effect"
import { defaultRetry } from "../../model/policy.ts"
import { firstProblems } from "../../model/problem.ts"
import {
  MonitorDefinition,
  type NetworkDefinition,
  type ResourceKind,
  type SinkDefinition,
} from "../../model/resource.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import { isSensitive, replaceSecrets, sensitiveIn } from "../../plugin/secrets/mask.ts"
import { makeVariableNamer } from "../../plugin/secrets/variable-names.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { isDurableByDefault } from "../../plugin/contract/sink.ts"
import type { DefinedKind, Definition } from "../catalog/stored-definitions.ts"
import { Refused } from "../error.ts"
import { decodeDefinition } from "../input/decode-definition.ts"

/** A variable that stands for a literal secret. */
export interface SecretVariable {
  readonly name: string
  /** Where the secret is in its definition, such as `config.url`. */
  readonly path: string
}

/** A definition that is safe to show, and equal to the stored one once its variables are set. */
export interface ExportedSeed {
  readonly kind: ResourceKind
  readonly id: string
  /** The definition in camelCase, without the keys that have their defaults. */
  readonly definition: Readonly<Record<string, unknown>>
  readonly variables: ReadonlyArray<SecretVariable>
}

const DEFAULTS: Readonly<Record<string, unknown>> = { enabled: true, retry: defaultRetry, concurrency: 1 }

/** Removes the keys that are null or have their default. `defaults` adds those that depend on the resource. */
export const withoutDefaults = (definition: Definition, defaults: typeof DEFAULTS = {}): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(definition).filter(
      ([key, value]) => value !== null && !isDeepStrictEqual(value, defaults[key] ?? DEFAULTS[key]),
    ),
  )

export const exportDefinition = (
  plugins: Plugins["Service"],
  kind: DefinedKind,
  definition: Definition,
): ExportedSeed => {
  const { id } = definition
  if (kind !== "network" && kind !== "sink") return { kind, id, definition: withoutDefaults(definition), variables: [] }
  const { module, config } = definition as NetworkDefinition | SinkDefinition
  const plugin = kind === "sink" ? plugins.sink(module) : plugins.source(module)
  const variables: Array<SecretVariable> = []
  const nameVariable = makeVariableNamer(kind, id)
  const referenceFor = (path: ReadonlyArray<string>) => {
    const name = nameVariable(path)
    variables.push({ name, path: ["config", ...path].join(".") })
    return `env:${name}`
  }
  // A reference is text, so one for each part of an object would turn its numbers into strings.
  const takesReference = (path: ReadonlyArray<string>) => {
    const tried = replaceSecrets(
      config,
      [path.join(".")],
      () => "env:WHOLE",
      () => true,
    )
    return (
      plugin !== undefined &&
      isSensitive(path, plugin.sensitive) &&
      !isDeepStrictEqual(tried, config) &&
      Result.isSuccess(decodeConfig<unknown>(plugin.config, tried))
    )
  }
  // Without the plugin, any field may be a secret, and the default buffer is unknown.
  const safe = replaceSecrets(config, sensitiveIn(plugin, config), referenceFor, takesReference)
  const defaults = plugin?.kind === "sink" ? { buffer: isDurableByDefault(plugin) ? "DURABLE" : "MEMORY" } : {}
  return {
    kind,
    id,
    definition: { ...withoutDefaults(definition, defaults), config: safe },
    variables,
  }
}

/** A monitor that is not stored, as a seed. Only its form is checked. */
export const draftSeed = (input: unknown): Result.Result<ExportedSeed, Refused> => {
  const { definition, problems } = decodeDefinition(MonitorDefinition, input)
  return definition === null
    ? Result.fail(new Refused({ resource: "the monitor", problems: firstProblems(problems) }))
    : Result.succeed({ kind: "monitor", id: definition.id, definition: withoutDefaults(definition), variables: [] })
}
