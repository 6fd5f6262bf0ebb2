export type { NatsConfig, default } from "blockwatcher/plugins/nats"
