import { Schema } from "effect"

export const Config = Schema.Struct({
  routing_key: Schema.String.annotateKey({ description: "The integration key of the service's Events API v2." }),
  api_url: Schema.optionalKey(Schema.NullOr(Schema.String)).annotateKey({
    description: "https://events.pagerduty.com by default; https://events.eu.pagerduty.com for an account in the EU.",
  }),
})
export type Config = typeof Config.Type
