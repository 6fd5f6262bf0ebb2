export type {
  SolanaFunds,
  SolanaNativeBalance,
  SolanaRpcConfig,
  SolanaRpcSelector,
  SolanaTokenBalance,
  default,
  solanaFunds,
  solanaNativeBalance,
  solanaTokenBalance,
} from "blockwatcher/plugins/solana-rpc"
