export type {
  BitcoinBlock,
  BitcoinOutput,
  BitcoinRpcConfig,
  BitcoinRpcSelector,
  BitcoinSpend,
  bitcoinBlock,
  bitcoinOutput,
  bitcoinSpend,
  default,
} from "blockwatcher/plugins/bitcoin-rpc"
