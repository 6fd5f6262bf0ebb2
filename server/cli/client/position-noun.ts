import { Effect, Option } from "effect"
import { type PositionNoun, positionNoun } from "../../../core/model/for-server.ts"
import { send } from "./command.ts"
import { operation } from "./operation.ts"

const OF_NETWORK = operation(`query ($id: ID!) { network(id: $id) { isChain } }`)

const OF_MONITOR = operation(`query ($id: ID!) { monitor(id: $id) { network { isChain } } }`)

/**
 * Asks what the positions of a network, or of a monitor's network, are called. If the request fails, they are blocks.
 * The command's own request reports what is wrong.
 */
export const askPositionNoun = Effect.fnUntraced(
  function* (url: Option.Option<string>, of: { readonly network: string } | { readonly monitor: string }) {
    const network =
      "network" in of
        ? (yield* send(url, OF_NETWORK, { id: Option.some(of.network) })).network
        : (yield* send(url, OF_MONITOR, { id: Option.some(of.monitor) })).monitor?.network
    return positionNoun(network?.isChain ?? true)
  },
  Effect.orElseSucceed((): PositionNoun => "block"),
)
