export type { default } from "blockwatcher/plugins/webhook"
