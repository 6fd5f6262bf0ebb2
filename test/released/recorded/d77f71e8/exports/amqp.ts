export type { AmqpConfig, default } from "blockwatcher/plugins/amqp"
