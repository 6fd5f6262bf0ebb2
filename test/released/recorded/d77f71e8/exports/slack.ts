export type { SlackConfig, default } from "blockwatcher/plugins/slack"
