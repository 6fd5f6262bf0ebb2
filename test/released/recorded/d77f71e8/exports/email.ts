export type { EmailConfig, default } from "blockwatcher/plugins/email"
