export type { default } from "blockwatcher/plugins/ntfy"
