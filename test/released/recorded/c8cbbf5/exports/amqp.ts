export type { default } from "blockwatcher/plugins/amqp"
