export type {
  Payment,
  SolanaFunds,
  SolanaNativeBalance,
  SolanaRpcConfig,
  SolanaRpcSelector,
  SolanaTokenBalance,
  default,
  solanaDeposits,
  solanaFunds,
  solanaNativeBalance,
  solanaTokenBalance,
} from "blockwatcher/plugins/solana-rpc"
