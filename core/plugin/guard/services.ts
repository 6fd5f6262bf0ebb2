/* Gives hooks the services that their types ask for. A request runs a hook in its caller's fiber, which may lack them. */
import { Context, Effect, identity, Record, Stream } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
import type { Plugin } from "../contract/sink.ts"
import { effectOf } from "./call.ts"

/** Makes the context of a hook from that of its caller. */
export type AddServices = (caller: Context.Context<never>) => Context.Context<never>

const provide = (hook: any, add: AddServices): any => {
  if (Effect.isEffect(hook)) return Effect.updateContext(hook as Effect.Effect<unknown>, add)
  if (Stream.isStream(hook)) return Stream.updateContext(hook as Stream.Stream<unknown>, add)
  return typeof hook === "function" ? (...args: Array<unknown>) => provide(hook(...args), add) : hook
}

const servicesOfPlugin = new WeakMap<Plugin, AddServices>()

/** A plugin as one runtime uses it. It is a copy, because runtimes with different services may share the plugin. */
export const withServices = (plugin: Plugin, add: AddServices): Plugin => {
  const make = provide((config: unknown) => effectOf("make", () => plugin.make(config)), add)
  const requests = plugin.kind === "source" && {
    presets: provide(plugin.presets, add),
    recognise: provide(plugin.recognise, add),
  }
  const copy = Object.setPrototypeOf({ ...plugin, ...requests, make }, plugin)
  servicesOfPlugin.set(copy, add)
  return copy
}

/** Gives each hook of a guarded sink or source the services of its plugin, and `own`. */
export const provideHooks = <Built>(built: Built, plugin: Plugin, own: Context.Context<never>): Built => {
  const ofPlugin = servicesOfPlugin.get(plugin) ?? identity
  // Merging copies every service, which is too slow to repeat for each delivery.
  const add: AddServices = oncePerObject((caller) => Context.merge(ofPlugin(caller), own))
  // `peer` is no hook, but any value that a source offers to others.
  return Record.map(built as Record<string, unknown>, (hook, key) =>
    key === "peer" ? hook : provide(hook, add),
  ) as Built
}
