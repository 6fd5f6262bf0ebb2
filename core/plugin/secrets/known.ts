import { type Mask, maskIn } from "./errors.ts"

/** The secrets of each plugin in this process, by its name. A plugin's timer can outlive its build, so none is forgotten. */
const secretsByPlugin = new Map<string, Set<string>>()

/** The same secrets as lists, with those of all plugins under null. Masking prepares each list only once. */
const lists = new Map<string | null, ReadonlyArray<string>>()

export const rememberSecrets = (plugin: string, secrets: ReadonlyArray<string>): void => {
  const known = secretsByPlugin.get(plugin) ?? new Set()
  if (secrets.every((secret) => known.has(secret))) return
  for (const secret of secrets) known.add(secret)
  secretsByPlugin.set(plugin, known)
  lists.clear()
}

const listOf = (plugin: string | null): ReadonlyArray<string> => {
  if (!lists.has(plugin)) {
    const sets = plugin === null ? [...secretsByPlugin.values()] : [secretsByPlugin.get(plugin) ?? []]
    lists.set(
      plugin,
      sets.flatMap((secrets) => Array.from(secrets)),
    )
  }
  return lists.get(plugin)!
}

/** Masks the secrets of all configs of one plugin, for its hooks that belong to no single build. */
export const maskOfPlugin =
  (plugin: string): Mask =>
  (value) =>
    maskIn(value, listOf(plugin))

/** Masks what may come from any plugin, such as an uncaught error. */
export const maskPluginSecrets: Mask = (value) => maskIn(value, listOf(null))
