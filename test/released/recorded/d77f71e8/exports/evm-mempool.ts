export type {
  EvmMempoolConfig,
  EvmMempoolSelector,
  MempoolCall,
  MempoolTransaction,
  default,
  mempoolCall,
  mempoolTransaction,
} from "blockwatcher/plugins/evm-mempool"
