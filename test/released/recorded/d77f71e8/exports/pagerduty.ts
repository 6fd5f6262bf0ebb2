export type { PagerDutyConfig, default } from "blockwatcher/plugins/pagerduty"
