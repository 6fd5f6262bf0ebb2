export type { default } from "blockwatcher/plugins/kafka"
