export type { default } from "blockwatcher/plugins/slack"
