import { ConfigProvider, Context, Effect, Layer } from "effect"

/**
 * A layer that reads the environment again. Effect's default provider keeps the variables of its first use for the
 * whole process.
 */
export const layerCurrentVariables = Layer.effect(
  ConfigProvider.ConfigProvider,
  Effect.map(ConfigProvider.ConfigProvider, (given) =>
    given === Context.get(Context.empty(), ConfigProvider.ConfigProvider) ? ConfigProvider.fromEnv() : given,
  ),
)
