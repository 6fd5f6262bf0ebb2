export type { default } from "blockwatcher/plugins/log"
