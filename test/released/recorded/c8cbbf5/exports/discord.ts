export type { default } from "blockwatcher/plugins/discord"
