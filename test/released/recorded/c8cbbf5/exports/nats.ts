export type { default } from "blockwatcher/plugins/nats"
