export type { TelegramConfig, default } from "blockwatcher/plugins/telegram"
