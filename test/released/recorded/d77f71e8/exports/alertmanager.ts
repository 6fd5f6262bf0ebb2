export type { AlertmanagerConfig, default } from "blockwatcher/plugins/alertmanager"
