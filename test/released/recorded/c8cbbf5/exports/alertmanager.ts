export type { default } from "blockwatcher/plugins/alertmanager"
