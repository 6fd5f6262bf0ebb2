export type { default } from "blockwatcher/plugins/email"
