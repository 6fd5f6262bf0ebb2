export type { LogConfig, default } from "blockwatcher/plugins/log"
