export type { default } from "blockwatcher/plugins/bitcoin-rpc"
