export type { WebhookConfig, default } from "blockwatcher/plugins/webhook"
