import { Schema } from "effect"
import { hasNodeUrl, nodeFields, pollIntervalField, startField } from "../../shared/json-rpc/config.ts"
import { isAddress } from "./address.ts"

export const GENESIS_HASHES: ReadonlyMap<string, string> = new Map([
  ["mainnet", "5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d"],
  ["devnet", "EtWTRABZaYq6iMfeYKouRu166VU2xqa1wcaWoxPkrZBG"],
  ["testnet", "4uhcVJyU9pJkvQyS88uRDiswHXSCkY3zQawwpjk2NsNY"],
])

/** Returns the value of the config key `chain` for a genesis hash: the name of a known chain, or else the hash. */
export const chainOf = (genesisHash: string): string =>
  [...GENESIS_HASHES].find(([, hash]) => hash === genesisHash)?.[0] ?? genesisHash

const Chain = Schema.String.check(
  Schema.makeFilter((text) => GENESIS_HASHES.has(text) || isAddress(text), {
    message: 'expected "mainnet", "devnet", "testnet" or a genesis hash',
  }),
)

/** The config of a `solana-rpc` network. */
export const Config = Schema.Struct({
  chain: Schema.optionalKey(Chain).annotateKey({
    description:
      "mainnet, devnet, testnet, or the genesis hash of another chain. By default, that of the first node that answers.",
  }),
  ...nodeFields,
  start: startField(/^[1-9A-HJ-NP-Za-km-z]{32,44}$/),
  poll_interval_ms: pollIntervalField(1000),
  whole_blocks: Schema.optionalKey(Schema.Boolean).annotateKey({
    description:
      "Reads every block, instead of asking the node's address index which blocks to read. By default, it is on while the network has a ledger.",
  }),
}).check(hasNodeUrl)
export type Config = typeof Config.Type
