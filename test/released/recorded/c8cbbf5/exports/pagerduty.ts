export type { default } from "blockwatcher/plugins/pagerduty"
