export type { default } from "blockwatcher/plugins/solana-rpc"
