import { Schema } from "effect"
import { renderMessage, type RenderOptions } from "../../../../core/flow/message/render.ts"
import type { JsonObject } from "../../../../core/model/fields.ts"
import type { Message } from "../../../../core/model/message.ts"
import { MonitorDefinition, NetworkDefinition } from "../../../../core/model/resource.ts"
import type { Match } from "../../../../core/model/sink-event.ts"
import type { SourcePlugin } from "../../../../core/plugin/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { USDC } from "../../../support/constants.ts"

export const STRANGER = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
export const TREASURY = `0x${"1".repeat(40)}`
export const VAULT = `0x${"2".repeat(40)}`
export const HASH = `0x${"ab".repeat(32)}`
export const NOW = 1_700_000_000

export const position = { transaction: { hash: HASH, index: 0 }, block: { number: 12, hash: HASH, timestamp: NOW } }

export const logOf = (signature: string, args: JsonObject, more: JsonObject = {}): JsonObject => ({
  kind: "event",
  name: signature.split("(")[0]!,
  signature,
  address: VAULT,
  args,
  ...position,
  ...more,
})

export const transferOf = (value: bigint, more: JsonObject = {}): JsonObject =>
  logOf(
    "Transfer(address,address,uint256)",
    { from: TREASURY, to: STRANGER, value: `${value}` },
    { address: USDC, token: { symbol: "USDC", name: "USD Coin", decimals: 6 }, ...more },
  )

export interface Setting extends RenderOptions {
  /** Keys of the monitor. Without them, it is gone. */
  readonly monitor?: object
  readonly network?: object
  readonly source?: SourcePlugin
  /** What a gate added to the match. */
  readonly match?: Partial<Match>
}

/** The message of an event, or of a digest of several, on Ethereum unless the setting says otherwise. */
export const messageOf = (events: JsonObject | ReadonlyArray<JsonObject>, setting: Setting = {}): Message => {
  const { monitor, network, source = evmRpc, match, ...options } = setting
  const origin = {
    source,
    monitor:
      monitor &&
      Schema.decodeUnknownSync(MonitorDefinition)({ id: "watch", network: "net", selector: {}, sinks: [], ...monitor }),
    network: Schema.decodeUnknownSync(NetworkDefinition)({
      id: "net",
      module: source.name,
      config: { chain_id: 1, url: "env:NODE_URL" },
      names: { [TREASURY]: "Treasury", [VAULT]: "Vault" },
      ...network,
    }),
  }
  const matches = [events].flat().map((event, i) => ({ id: `${i}`, monitor: "watch", network: "net", event, ...match }))
  return renderMessage(matches, origin, options)
}

export const textOf = (...args: Parameters<typeof messageOf>): string => messageOf(...args).text

export const fieldsOf = ({ fields }: Message): Record<string, string> =>
  Object.fromEntries(fields.map(({ name, value }) => [name, value]))
