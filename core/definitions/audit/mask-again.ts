/*
 * Masks the configs in audit entries again, because releases up to 0.7.0 stored the `Redacted` values of plugins, and 0.8.0
 * the hosts of such URLs. Earlier backups still hold those secrets, and so may the database's free space until
 * `blockwatcher vacuum` has run.
 *
 * Only a config's plugin knows which of its keys are secret, and without it every value is masked. That is right for a
 * reader, but in the table it would erase the whole config. So a stored entry stays as it is until its plugin is loaded.
 */
import { Effect, Schedule } from "effect"
import type { Json } from "../../model/fields.ts"
import { isPlainObject } from "../../model/input.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { type ConfigOwner, shownConfig } from "../../plugin/secrets/mask.ts"
import type { Storage } from "../../storage/storage.ts"

/** The definitions in an entry. */
interface Change {
  readonly before: Json
  readonly after: Json
}

type Config = Readonly<Record<string, unknown>>

/** Rows per read. */
const STEP = 200

/** How often to look whether a plugin that an entry needs has been loaded. */
const CHECK_PLUGINS_EVERY = "5 seconds"

const pluginOf = (plugins: Plugins["Service"], kind: string | null, module: string): ConfigOwner | undefined =>
  kind === "sink" ? plugins.sink(module) : plugins.source(module)

const mapConfigs = <C extends Change>(change: C, map: (config: Config, module: string) => Config): C => {
  const mapped = (definition: unknown) =>
    isPlainObject(definition) && isPlainObject(definition["config"])
      ? { ...definition, config: map(definition["config"], String(definition["module"])) }
      : definition
  return { ...change, before: mapped(change.before), after: mapped(change.after) }
}

/** An entry as readers see it. */
export const maskedAgain = <Entry extends Change & { readonly kind: string | null }>(
  plugins: Plugins["Service"],
  entry: Entry,
): Entry => mapConfigs(entry, (config, module) => shownConfig(config, pluginOf(plugins, entry.kind, module)))

/** Masks the stored entries whose plugins are loaded. Returns the plugins that the other entries need. */
const maskStoredEntries = Effect.fnUntraced(function* (storage: Storage["Service"], plugins: Plugins["Service"]) {
  const missing = new Map<string, readonly [kind: string | null, module: string]>()
  let after = 0
  while (true) {
    const rows = yield* storage.auditedConfigs(after, STEP)
    for (const { id, kind, details } of rows) {
      if (details === null) continue
      const stored: Change = JSON.parse(details)
      const masked = mapConfigs(stored, (config, module) => {
        const plugin = pluginOf(plugins, kind, module)
        if (plugin !== undefined) return shownConfig(config, plugin)
        missing.set(`${kind} ${module}`, [kind, module])
        return config
      })
      const text = JSON.stringify(masked)
      if (text !== JSON.stringify(stored)) yield* storage.maskAuditRow(id, details, text)
    }
    if (rows.length < STEP) return [...missing.values()]
    after = rows.at(-1)!.seq
    yield* Effect.yieldNow
  }
})

/** Masks the stored entries after the start, and again when a plugin is loaded that one of them has lacked. */
export const maskAuditLog = (storage: Storage["Service"], plugins: Plugins["Service"]): Effect.Effect<never> =>
  backgroundJob("mask the audit log", maskStoredEntries(storage, plugins), {
    before: "1 second",
    after: (missing) => {
      if (missing.length === 0) return Effect.never
      const isOneLoaded = Effect.sync(() => missing.some((name) => pluginOf(plugins, ...name) !== undefined))
      return Effect.repeat(isOneLoaded, {
        schedule: Schedule.spaced(CHECK_PLUGINS_EVERY),
        until: (isLoaded) => isLoaded,
      })
    },
  })
