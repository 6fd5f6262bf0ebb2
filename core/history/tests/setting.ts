/* Checks the definitions that a test needs, without building a source or reading a secret. */
import { Effect, Result } from "effect"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { missingPlugin } from "../../definitions/check/networks-and-sinks.ts"
import { nameProblems } from "../../definitions/check/wording.ts"
import { decodeDefinition } from "../../definitions/input/decode-definition.ts"
import { under } from "../../model/problem.ts"
import { MonitorDefinition, NetworkDefinition } from "../../model/resource.ts"
import { decodeWithoutSecrets } from "../../plugin/config/plugin-config.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { Problems, TestSetting } from "./subject.ts"

export const monitorOf = (input: unknown): Effect.Effect<MonitorDefinition, Problems> => {
  const { definition, problems } = decodeDefinition(MonitorDefinition, input)
  return definition === null ? Effect.fail(problems) : Effect.succeed(definition)
}

/** Decodes the network of a test, and finds its plugin. The network's `config` may be left out. */
export const networkOf = Effect.fnUntraced(function* (
  input: object,
): Effect.fn.Return<Pick<TestSetting, "network" | "plugin">, Problems, Plugins> {
  const plugins = yield* Plugins
  const { definition: network, problems } = decodeDefinition(NetworkDefinition, { config: {}, ...input })
  if (network === null) return yield* Effect.fail(problems)
  const plugin = pluginOfNetwork(plugins, network)
  if (plugin === undefined) return yield* Effect.fail([missingPlugin(plugins, "source", network.module)])
  const config = decodeWithoutSecrets(plugin, network.config)
  const wrong = [
    ...("config" in input && Result.isFailure(config) ? under("config", config.failure) : []),
    ...nameProblems(plugin, network.names),
  ]
  return wrong.length > 0 ? yield* Effect.fail(wrong) : { network, plugin }
})
