export type { KafkaConfig, default } from "blockwatcher/plugins/kafka"
