export type { default } from "blockwatcher/plugins/teams"
