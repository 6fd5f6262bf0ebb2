export type { TeamsConfig, default } from "blockwatcher/plugins/teams"
