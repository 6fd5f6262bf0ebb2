import type { ChatService } from "./chat.ts"
import { discord } from "./discord.ts"
import { slackApp, slackWebhook } from "./slack.ts"
import { teams } from "./teams.ts"
import { telegram } from "./telegram.ts"

/** The tests in test/plugins/sinks/destinations run for each of these. */
export const CHATS: ReadonlyArray<ChatService> = [slackApp, slackWebhook, discord, telegram, teams]
