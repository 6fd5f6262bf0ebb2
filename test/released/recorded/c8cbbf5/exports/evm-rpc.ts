export type { default } from "blockwatcher/plugins/evm-rpc"
