export type { NtfyConfig, default } from "blockwatcher/plugins/ntfy"
