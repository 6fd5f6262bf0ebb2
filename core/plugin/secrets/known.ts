import { maskSecrets } from "./excerpt.ts"

/** The secrets of every plugin in this process. A plugin's timer can outlive its build, so none is forgotten. */
const allSecrets = new Set<string>()

export const rememberSecrets = (secrets: ReadonlyArray<string>): void => {
  for (const secret of secrets) allSecrets.add(secret)
}

/** Masks a text that may come from any plugin, such as an uncaught error. */
export const maskPluginSecrets = (text: string): string => maskSecrets(text, [...allSecrets])
