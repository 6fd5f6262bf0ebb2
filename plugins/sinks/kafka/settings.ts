import { Effect } from "effect"
import { PluginRefused } from "../../../core/plugin/index.ts"
import { resolveBroker, type UrlForm } from "../../shared/broker/settings.ts"
import type { Check } from "../../shared/destination/settings.ts"
import type { Config, Mechanism } from "./config.ts"

export interface Settings {
  readonly topic: string
  readonly mechanism: Mechanism
}

const URL_FORM: UrlForm = { plain: ["kafka", 9092], secure: ["kafkas", 9093] }

const topicName: Check = (value) =>
  /^(?!\.\.?$)[\w.-]{1,249}$/.test(value)
    ? null
    : "it is not the name of a topic; use at most 249 letters, digits, dots, hyphens and underscores"

export const resolveConfig = Effect.fnUntraced(function* (config: Config) {
  const { endpoints, settings } = yield* resolveBroker(config, URL_FORM, { topic: [config.topic, topicName] })
  if (config.sasl_mechanism !== undefined && endpoints.some(({ login }) => login === null)) {
    return yield* PluginRefused.of([{ path: "sasl_mechanism", message: "it needs a login; set username and password" }])
  }
  return { endpoints, topic: settings.topic, mechanism: config.sasl_mechanism ?? "PLAIN" }
})
