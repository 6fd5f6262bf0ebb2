import { Predicate } from "effect"
import { type ExtensionPlugin, oncePerObject, type Problem } from "../../../../../core/plugin/index.ts"
import { parseFunction, type ReadFunction } from "./signature.ts"

/** A function that a plugin computes. */
export interface PluginFunction extends ReadFunction {
  readonly extension: ExtensionPlugin
  readonly run: (args: ReadonlyArray<unknown>, tools: object) => unknown
}

/** Reads the function that a plugin defines, or says what is wrong with the plugin. */
export const functionOf = oncePerObject((extension: ExtensionPlugin): PluginFunction | string => {
  const { name, signature, content } = extension
  const problems: Array<Problem> = []
  const parsed = parseFunction("signature", signature, problems)
  if (parsed === null) return `the signature of plugin "${name}" is not valid: ${problems[0]!.message}`
  if (!Predicate.isFunction(content)) return `plugin "${name}" has no run; make it with evmFunction`
  return { ...parsed, name, extension, run: content as PluginFunction["run"] }
})
