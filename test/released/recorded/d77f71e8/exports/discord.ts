export type { DiscordConfig, default } from "blockwatcher/plugins/discord"
