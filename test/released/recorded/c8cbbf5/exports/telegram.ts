export type { default } from "blockwatcher/plugins/telegram"
