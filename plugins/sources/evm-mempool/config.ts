import { Schema } from "effect"
import { Config as RpcConfig, hasNodeUrl } from "../evm-rpc/config.ts"

const { chain_id, url, urls, ws_url, poll_interval_ms, requests_per_second } = RpcConfig.fields

/**
 * The config of an `evm-mempool` network. Keys mean the same as for `evm-rpc`, but `ws_url` announces pending
 * transactions.
 */
export const Config = Schema.Struct({ chain_id, url, urls, ws_url, poll_interval_ms, requests_per_second }).check(
  hasNodeUrl,
)
export type Config = typeof Config.Type
