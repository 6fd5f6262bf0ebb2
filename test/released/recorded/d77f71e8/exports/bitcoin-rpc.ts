export type {
  BitcoinBlock,
  BitcoinOutput,
  BitcoinRpcConfig,
  BitcoinRpcSelector,
  BitcoinSpend,
  Payment,
  bitcoinBlock,
  bitcoinDeposits,
  bitcoinOutput,
  bitcoinSpend,
  default,
} from "blockwatcher/plugins/bitcoin-rpc"
